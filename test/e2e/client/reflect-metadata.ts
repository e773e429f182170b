// @peculiar/x509 refuses to load without the reflect-metadata package, of which it uses only these two
//   functions, for metadata that its published code does not have.

Object.assign(Reflect, { getMetadata: () => undefined, getOwnMetadata: () => undefined });

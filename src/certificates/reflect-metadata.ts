// @peculiar/x509 does not load without the package reflect-metadata, of which it uses only these functions, for metadata that it lacks.

Object.assign(Reflect, { getMetadata: () => undefined, getOwnMetadata: () => undefined });

// A minimal stand-in for the package reflect-metadata, without which @peculiar/x509 fails to load. The
// library only calls these two functions, and only to look up metadata that does not exist.

Object.assign(Reflect, { getMetadata: () => undefined, getOwnMetadata: () => undefined });

// Loads the keys that --auth-token names, and signs and verifies JSON Web Signatures with them (RFC 7515, RFC
// 7518). Only the configured algorithm is ever used. The algorithm in a token's header is compared with it,
// but never trusted.

import {
  constants,
  createHmac,
  createPrivateKey,
  createPublicKey,
  type KeyObject,
  sign,
  timingSafeEqual,
  verify,
} from "node:crypto";
import { tidyPem } from "#base";

/** PEM files, or the secret of an HS method. */
export interface JwtKeyFiles {
  readonly publicKey: Uint8Array | undefined;
  readonly privateKey: Uint8Array | undefined;
}

/** Signs and verifies with one algorithm and one key. */
export interface JwtSigner {
  /** The name in the `alg` field of a token's header. */
  readonly algorithm: string;
  /** Undefined if only a public key is configured. */
  readonly sign: ((data: string) => Buffer) | undefined;
  verify(data: string, signature: Uint8Array): boolean;
}

interface Algorithm {
  /** Node's name of the digest; undefined if the signature scheme has its own. */
  readonly digest: string | undefined;
  readonly keyType: "rsa" | "ec" | "ed25519";
  readonly curve?: string;
  readonly options: object;
}

const PKCS1 = { padding: constants.RSA_PKCS1_PADDING };
const PSS = { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: constants.RSA_PSS_SALTLEN_DIGEST };
const P1363 = { dsaEncoding: "ieee-p1363" };

const ALGORITHMS: Readonly<Record<string, Algorithm>> = {
  RS256: { digest: "sha256", keyType: "rsa", options: PKCS1 },
  RS384: { digest: "sha384", keyType: "rsa", options: PKCS1 },
  RS512: { digest: "sha512", keyType: "rsa", options: PKCS1 },
  PS256: { digest: "sha256", keyType: "rsa", options: PSS },
  PS384: { digest: "sha384", keyType: "rsa", options: PSS },
  PS512: { digest: "sha512", keyType: "rsa", options: PSS },
  ES256: { digest: "sha256", keyType: "ec", curve: "prime256v1", options: P1363 },
  ES384: { digest: "sha384", keyType: "ec", curve: "secp384r1", options: P1363 },
  ES512: { digest: "sha512", keyType: "ec", curve: "secp521r1", options: P1363 },
  EdDSA: { digest: undefined, keyType: "ed25519", options: {} },
};

const HMAC_DIGESTS: Readonly<Record<string, string>> = { HS256: "sha256", HS384: "sha384", HS512: "sha512" };

/** @throws Error with etcd's message if keys are missing, have the wrong type, or do not match */
export function createJwtSigner(algorithm: string, files: JwtKeyFiles): JwtSigner {
  if (Object.hasOwn(HMAC_DIGESTS, algorithm)) return hmacSigner(algorithm, files.privateKey);
  if (!Object.hasOwn(ALGORITHMS, algorithm)) throw new Error("auth: invalid auth options");
  return keyPairSigner(algorithm, ALGORITHMS[algorithm], files);
}

function hmacSigner(algorithm: string, secret: Uint8Array | undefined): JwtSigner {
  if (secret === undefined || secret.length === 0) throw new Error("auth: missing key data");
  const signData = (data: string) => createHmac(HMAC_DIGESTS[algorithm], secret).update(data).digest();
  const verifyData = (data: string, signature: Uint8Array) => {
    const expected = signData(data);
    return expected.length === signature.length && timingSafeEqual(expected, signature);
  };
  return { algorithm, sign: signData, verify: verifyData };
}

function keyPairSigner(name: string, algorithm: Algorithm, files: JwtKeyFiles): JwtSigner {
  const privateKey = readKey(createPrivateKey, files.privateKey, name, algorithm);
  const givenPublicKey = readKey(createPublicKey, files.publicKey, name, algorithm);
  const publicKey = privateKey === undefined ? givenPublicKey : createPublicKey(privateKey);
  if (publicKey === undefined) throw new Error("auth: missing key data");
  if (givenPublicKey !== undefined && !givenPublicKey.equals(publicKey)) {
    throw new Error("auth: public and private keys don't match");
  }
  const { digest, options } = algorithm;
  const signData = (key: KeyObject) => (data: string) => sign(digest, Buffer.from(data), { key, ...options });
  return {
    algorithm: name,
    sign: privateKey && signData(privateKey),
    verify: (data, signature) => verify(digest, Buffer.from(data), { key: publicKey, ...options }, signature),
  };
}

function readKey(
  read: (pem: Buffer) => KeyObject,
  pem: Uint8Array | undefined,
  name: string,
  { keyType, curve }: Algorithm,
): KeyObject | undefined {
  if (pem === undefined || pem.length === 0) return undefined;
  let key: KeyObject;
  try {
    key = read(tidyPem(pem));
  } catch (cause) {
    throw new Error("invalid key: Key must be a PEM encoded PKCS1 or PKCS8 key", { cause });
  }
  const actualCurve = key.asymmetricKeyDetails?.namedCurve;
  if (key.asymmetricKeyType !== keyType || actualCurve !== curve) {
    const actual = [key.asymmetricKeyType, actualCurve].filter(Boolean).join(" ");
    throw new Error(`invalid key: ${name} needs ${curve ?? keyType}, the ${key.type} key is ${actual}`);
  }
  return key;
}

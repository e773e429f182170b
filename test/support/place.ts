// A member's identity in its cluster, and the flags that give it that identity. All ports are on 127.0.0.1.

import { freePort } from "./ports.js";

/** PEM files for mTLS. The same certificate is used as a server and as a client certificate. */
export interface TlsFiles {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

export interface Place {
  readonly name: string;
  /** Without it, the member chooses a free port before its first start. */
  readonly clientPort?: number;
  readonly peerPort: number;
  /** The port that the other members connect to, if there is a proxy in front of `peerPort`. */
  readonly advertisedPeerPort?: number;
  /** As for --initial-cluster: `m1=http://127.0.0.1:1,m2=...`. */
  readonly initialCluster: string;
  readonly state: "new" | "existing";
  /** TLS for both client and peer traffic: mTLS with these files, or with `true` as the test's flags say. */
  readonly tls?: TlsFiles | true;
}

/** Returns the places of a new cluster, with free ports. */
export async function newPlaces(
  names: readonly string[],
  tls?: Place["tls"],
  takePort = freePort,
): Promise<Place[]> {
  const places = [];
  for (const name of names)
    places.push({ name, clientPort: await takePort(), peerPort: await takePort(), tls });
  const initialCluster = initialClusterOf(places);
  return places.map((place) => ({ ...place, initialCluster, state: "new" }));
}

/** Returns the value of --initial-cluster for these members. */
export function initialClusterOf(places: readonly Omit<Place, "initialCluster" | "state">[]): string {
  return places.map((one) => `${one.name}=${urlOf(one, one.advertisedPeerPort ?? one.peerPort)}`).join(",");
}

export function urlOf({ tls }: Pick<Place, "tls">, port: number): string {
  return `${tls === undefined ? "http" : "https"}://127.0.0.1:${port}`;
}

export function placeFlags(place: Place): string[] {
  const { name, clientPort, peerPort, advertisedPeerPort = peerPort, state, tls } = place;
  return [
    `--name=${name}`,
    `--listen-client-urls=${urlOf(place, clientPort!)}`,
    `--advertise-client-urls=${urlOf(place, clientPort!)}`,
    `--listen-peer-urls=${urlOf(place, peerPort)}`,
    `--initial-advertise-peer-urls=${urlOf(place, advertisedPeerPort)}`,
    `--initial-cluster=${place.initialCluster}`,
    `--initial-cluster-state=${state}`,
    ...(typeof tls === "object" ? tlsFlags(tls) : []),
  ];
}

function tlsFlags({ ca, cert, key }: TlsFiles): string[] {
  return ["--", "--peer-"].flatMap((prefix) => [
    `${prefix}cert-file=${cert}`,
    `${prefix}key-file=${key}`,
    `${prefix}trusted-ca-file=${ca}`,
    `${prefix}client-cert-auth`,
  ]);
}

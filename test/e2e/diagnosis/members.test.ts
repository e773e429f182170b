// Tests the diagnosis of members that are down, and of network faults between members.

import { type Fault, plantInTurn } from "./plant-in-turn.js";

const FAULTS: readonly Fault[] = [
  {
    how: "a member ends",
    cause: "EtcdMemberDown",
    plant: (cluster) => cluster.stop(2),
    mend: (cluster) => cluster.run(2),
  },
  {
    how: "a certificate ends in five days",
    cause: "EtcdCertificateEnds",
    plant: (cluster) => cluster.renew(0, "server", 5),
    mend: (cluster) => cluster.renew(0, "server"),
  },
  {
    how: "the certificate of a running member has expired",
    cause: "EtcdCertificateExpired",
    plant: (cluster) => cluster.renew(1, "server", -1),
    mend: (cluster) => cluster.renew(1, "server"),
  },
  {
    how: "clients do not find a member where it says",
    cause: "EtcdMemberUnreachable",
    plant: (cluster) => cluster.run(2, { flags: { "listen-client-urls": "https://127.0.0.1:0" } }),
    mend: (cluster) => cluster.run(2),
  },
  {
    how: "a member is cut off",
    cause: "EtcdMemberCutOff",
    plant: (cluster) => cluster.cutOff(1),
    mend: (cluster) => cluster.network.heal(),
  },
  {
    how: "a certificate between members ends in 20 days",
    cause: "EtcdCertificateEnds",
    plant: (cluster) => cluster.renew(0, "peer", 20),
    mend: (cluster) => cluster.renew(0, "peer"),
  },
  {
    how: "two followers do not reach each other",
    cause: "EtcdPeersMissing",
    plant: async (cluster) => {
      const leader = await cluster.leader();
      cluster.network.cutOnly((from, to) => from !== to && from !== leader && to !== leader);
    },
    mend: (cluster) => cluster.network.heal(),
  },
  {
    how: "a certificate between members has expired",
    cause: "EtcdCertificateExpired",
    // The leader's: that of a follower would explain why the followers miss each other, and rightly be the
    // only finding.
    plant: async (cluster) => cluster.renew(await cluster.leader(), "peer", -1),
    mend: (cluster) => Promise.all([0, 1, 2].map((place) => cluster.renew(place, "peer"))),
  },
  {
    how: "no member reaches another one",
    cause: "EtcdNoLeader",
    plant: (cluster) => cluster.cutOff(0, 1, 2),
    mend: (cluster) => cluster.network.heal(),
  },
  {
    how: "a certificate ends in 20 days",
    cause: "EtcdCertificateEnds",
    plant: (cluster) => cluster.renew(0, "server", 20),
    mend: (cluster) => cluster.renew(0, "server"),
  },
  {
    how: "two members end",
    cause: "EtcdNoQuorum",
    plant: (cluster) => Promise.all([cluster.stop(1), cluster.stop(2)]),
    mend: (cluster) => Promise.all([cluster.run(1), cluster.run(2)]),
  },
];

plantInTurn(FAULTS, { restarts: true });

// Reports a member that the cluster lists at other peer URLs than it advertises, as after a restore without
// --initial-advertise-peer-urls. Such a member serves, so nothing else shows the fault until another member
// fails to join or to send it a snapshot.
//
// A restart ignores that flag, so it may just as well be the flag that is outdated. The difference is therefore
// reported only if nothing shows that the listed URLs work.

import { hexId, type Membership } from "#cluster";
import { DEFAULT_LISTEN_PEER_URL, type Environment } from "#config";
import type { Replica } from "#replica";
import { shellWord } from "#text";
import type { PeerLinks } from "../peers.js";
import type { BackgroundTask } from "./background-task.js";

/** How long the other members get to connect at the listed URLs. */
export const DIAL_WAIT_MS = 10_000;

/** Both are sorted, with commas between the URLs. */
export interface WrongPeerUrls {
  readonly listed: string;
  readonly advertised: string;
}

export class CheckPeerUrls implements BackgroundTask {
  /** Set while the fault lasts. */
  wrong: WrongPeerUrls | undefined;
  /** What the cluster listed when this member had caught up with it. */
  private first: { readonly listed: string; readonly atMs: number } | undefined;
  private isOver: boolean;

  constructor(
    private readonly members: Pick<Membership, "list" | "member">,
    private readonly replica: Pick<Replica, "hasAppliedInTerm" | "localId">,
    private readonly links: Pick<PeerLinks, "isDialed">,
    private readonly environment: Pick<Environment, "config" | "logger">,
  ) {
    const { autoJoin, initialAdvertisePeerUrls } = environment.config;
    // With --auto-join the leader corrects the list, and the flag's default says nothing about the address.
    this.isOver = autoJoin === true || joined(initialAdvertisePeerUrls) === DEFAULT_LISTEN_PEER_URL;
  }

  onTick(nowMs: number): void {
    if (this.isOver) return;
    const { links, members, replica } = this;
    const own = members.member(replica.localId);
    if (own === undefined || (this.first === undefined && !replica.hasAppliedInTerm)) return;
    const { initialAdvertisePeerUrls, listenPeerUrls } = this.environment.config;
    const [listed, advertised] = [joined(own.peerUrls), joined(initialAdvertisePeerUrls)];
    this.first ??= { listed, atMs: nowMs };
    // A change while the member runs is the correction, or the first step of a move.
    const isUpdated = listed !== this.first.listed;
    // The default URL is on the loopback interface, where no other machine reaches this member.
    const isServed = (url: string): boolean =>
      url !== DEFAULT_LISTEN_PEER_URL && listenPeerUrls.includes(url);
    const isWorking = links.isDialed() || own.peerUrls.every(isServed);
    this.isOver = listed === advertised || isUpdated || isWorking;
    if (this.isOver) this.wrong = undefined;
    else if (members.list().length === 1 || nowMs - this.first.atMs >= DIAL_WAIT_MS)
      this.report({ listed, advertised });
  }

  private report(wrong: WrongPeerUrls): void {
    if (this.wrong !== undefined) return;
    this.wrong = wrong;
    const command = `etcdctl member update ${hexId(this.replica.localId)} --peer-urls ${shellWord(wrong.advertised)}`;
    this.environment.logger.warn("the cluster lists this member at other peer URLs than it advertises", {
      "listed-peer-urls": wrong.listed,
      "initial-advertise-peer-urls": wrong.advertised,
      remedy: `other members connect to the listed URLs. If the advertised ones are right, run ${command}; otherwise correct --initial-advertise-peer-urls`,
    });
  }
}

function joined(urls: readonly string[]): string {
  return urls.toSorted().join();
}

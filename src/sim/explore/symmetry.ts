// Symmetry reduction for the Raft model checker. States that differ only in the IDs of their members count as
// one: a state is hashed under every permutation of the voters, and the smallest hash represents them all.

import type { MemberId } from "#proto";
import type { Layout, State } from "./layout.js";
import type { Renaming } from "./portrait.js";
import type { Steps } from "./steps.js";

/** All orders of the voters. Other members keep their names. */
export function renamingsOf(voters: readonly MemberId[]): Renaming[] {
  const orders = (ids: readonly MemberId[]): MemberId[][] =>
    ids.length === 0
      ? [[]]
      : ids.flatMap((id) => orders(ids.filter((other) => other !== id)).map((rest) => [id, ...rest]));
  return orders(voters).map((order) => (id) => (id > 0n && id <= order.length ? order[Number(id) - 1] : id));
}

/** @param into gets two numbers of 32 bits; the first one is never 0 */
export function hashState(
  { locals, messages }: Steps,
  layout: Layout,
  state: State,
  into: Uint32Array,
): void {
  const { members, network } = layout;
  const { count } = locals;
  let history = 0;
  for (let i = members; i < network; i++)
    history = (Math.imul(history ^ state[i], 0x9e3779b1) + 0x7f4a7c15) | 0;
  into[0] = into[1] = 0xffffffff;
  for (let renaming = 0; renaming < count; renaming++) {
    let a = history;
    let b = Math.imul(history, 0x85ebca6b);
    // The hashes are added, because neither members nor messages have an order.
    for (let i = 0; i < members; i++) {
      const at = 2 * (state[i] * count + renaming);
      a = (a + locals.hashes[at]) | 0;
      b = (b + locals.hashes[at + 1]) | 0;
    }
    for (let i = network; i < state.length; i++) {
      const at = 2 * (state[i] * count + renaming);
      a = (a + messages.hashes[at + 1]) | 0;
      b = (b + Math.imul(messages.hashes[at], 0x9e3779b1)) | 0;
    }
    a = (mix(a) | 1) >>> 0;
    b = mix(b ^ a) >>> 0;
    if (a > into[0] || (a === into[0] && b >= into[1])) continue;
    into[0] = a;
    into[1] = b;
  }
}

function mix(value: number): number {
  let h = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return h ^ (h >>> 16);
}

// Decodes the Huffman-coded strings of HPACK (RFC 7541 §5.2, Appendix B). There is no encoder, because we
// never send such strings. The code is canonical, meaning that codes ascend by length and then by symbol, so
// the decoding table can be built from the 257 code lengths alone.
//
// The decoder is a state machine that consumes four bits at a time; each state is an inner node of the code
// tree. No code is shorter than five bits, so four bits complete at most one symbol. A string may end with up
// to seven bits of padding, all ones, and must not contain the end-of-string symbol.
//
// Transitions are computed on first use. A connection uses a few hundred of the 4,096, and computing all of
// them would add a tenth to the run time of a command that makes a single call.

import { assert } from "#base";

/** The code length of each symbol, 0 to 255 and then end-of-string, as one base-36 digit each. */
export const CODE_LENGTHS =
  "dnsssssssoussuss" +
  "ssssssusssssssss" +
  "6aacd68baa8b8666" +
  "555666666678f6ca" +
  "d677777777777777" +
  "7777777787" +
  "8djde6" +
  "f565656665776665" +
  "6765567777" +
  "7fbeds" +
  "kmkkmmmnmnnnnnon" +
  "oomnonnnnlmnmnno" +
  "mlkmmnnlnmmolmnn" +
  "llmlnmnnkmmmnmmn" +
  "qqkjmnmpqqqrrqop" +
  "jlqrrqrollqqsrrr" +
  "koklmllnmmppooqn" +
  "qrqqrrrrrsrrrrrq" +
  "u";

const END_OF_STRING = 256;
const SYMBOLS = 257;
const LENGTH_MAX = 30;

/**
 * `transitions` is indexed by state * 16 + four bits. An entry has the next state in its low bits, then these
 * flags, then the symbol. 0 means that it has not been computed yet.
 */
const EMITS = 0x200;
const FAILS = 0x400;
const SYMBOL_SHIFT = 16;
const transitions = new Int32Array(256 * 16);
/** The states in which a string may end: those that at most seven one bits lead to from the root. */
const mayEnd = new Uint8Array(256);
let tree: readonly number[] | undefined;

/**
 * Returns the children of inner node n at 2n and 2n + 1. A positive one is an inner node, a negative one ~symbol.
 */
function buildTree(): number[] {
  assert(CODE_LENGTHS.length === SYMBOLS, "a code length for every symbol");
  const leavesAt: number[][] = Array.from({ length: LENGTH_MAX + 1 }, () => []);
  for (let symbol = 0; symbol < SYMBOLS; symbol++)
    leavesAt[Number.parseInt(CODE_LENGTHS[symbol], 36)].push(~symbol);
  const children: number[] = [];
  let nodes = 1;
  // Each level has the symbols of that length on the left, and inner nodes in its remaining places.
  for (let length = 1; length <= LENGTH_MAX; length++) {
    const levelEnd = 2 * nodes;
    children.push(...leavesAt[length]);
    while (children.length < levelEnd) children.push(nodes++);
  }
  assert(nodes === 256 && children.length === 2 * nodes, "257 leaves hang from 256 inner nodes");
  let node = 0;
  for (let ones = 0; ones < 8; ones++) {
    mayEnd[node] = 1;
    node = children[2 * node + 1];
  }
  return children;
}

function transitionAt(index: number): number {
  if (transitions[index] === 0) transitions[index] = findTransition(index);
  return transitions[index];
}

/** The result is never 0, because four bits can only lead back to the root by completing a symbol. */
function findTransition(index: number): number {
  tree ??= buildTree();
  let node = index >>> 4;
  let emitted = 0;
  for (let bit = 3; bit >= 0; bit--) {
    const child = tree[2 * node + ((index >>> bit) & 1)];
    if (child === ~END_OF_STRING) return FAILS;
    if (child < 0) {
      emitted = EMITS | (~child << SYMBOL_SHIFT);
      node = 0;
    } else node = child;
  }
  return emitted | node;
}

/** The maximum decoded length of `count` coded bytes, given that no code is shorter than five bits. */
export function huffmanDecodedMax(count: number): number {
  return Math.ceil((count * 8) / 5);
}

/**
 * Decodes `buf[start, end)` into `out`, which must hold `huffmanDecodedMax(end - start)` bytes. Returns the
 * number of bytes written, or -1 if the input is invalid.
 */
export function huffmanDecode(buf: Uint8Array, start: number, end: number, out: Uint8Array): number {
  let state = 0;
  let at = 0;
  for (let pos = start; pos < end; pos++) {
    const byte = buf[pos];
    const high = transitionAt((state << 4) | (byte >>> 4));
    if ((high & EMITS) !== 0) out[at++] = high >>> SYMBOL_SHIFT;
    const low = transitionAt(((high & 0xff) << 4) | (byte & 15));
    if (((high | low) & FAILS) !== 0) return -1;
    if ((low & EMITS) !== 0) out[at++] = low >>> SYMBOL_SHIFT;
    state = low & 0xff;
  }
  return state === 0 || mayEnd[state] === 1 ? at : -1;
}

// Decides whether the cluster still has what it acknowledged, and whether watches report all of it.

import assert from "node:assert/strict";

/** @typedef {{ value: string, revision: number }} Version `value` is a digest that is unique to its put */

/** What one key may contain. A put that has failed may still take effect, at any later time. */
export class Register {
  /** @type {Version | undefined} */
  known = undefined;
  /** @type {Set<string>} The values of the puts without a response. */
  uncertain = new Set();
  /**
   * Whether a delete of `known` is without a response. Deletes are conditional, so it cannot affect later
   * versions.
   */
  mayBeDeleted = false;
  #revision = 0;

  /** @param {string} key */
  constructor(key) {
    this.key = key;
  }

  /** @param {Version | undefined} found @returns {boolean} */
  allows(found) {
    if (found === undefined) return this.known === undefined || this.mayBeDeleted;
    if (found.revision > this.#revision) return this.uncertain.has(found.value);
    return found.revision === this.known?.revision && found.value === this.known.value;
  }

  /** @param {Version | undefined} found */
  check(found) {
    if (!this.allows(found))
      assert.fail(`${this.key} has ${JSON.stringify(found)} instead of ${JSON.stringify(this.known)}`);
  }

  /** @param {string | undefined} value undefined for a delete @param {number} revision */
  acknowledge(value, revision) {
    this.known = value === undefined ? undefined : { value, revision };
    this.#revision = revision;
    this.uncertain.delete(value);
    this.mayBeDeleted = false;
  }
}

const REVISIONS_KEPT = 2 ** 16;

/** Compares what writers and watches report about each of the recent revisions. */
export class History {
  /** @type {{ revision: number, change: string }[]} */
  #ring = new Array(REVISIONS_KEPT);

  /** @param {number} revision @param {string} key @param {string} value */
  report(revision, key, value = "deleted") {
    const [slot, change] = [revision % REVISIONS_KEPT, `${key} ${value}`];
    if (this.#ring[slot]?.revision === revision)
      assert.equal(change, this.#ring[slot].change, `revision ${revision} has two contents`);
    this.#ring[slot] = { revision, change };
  }
}

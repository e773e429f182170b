// Decides from a soak's journal whether the run has passed. It is a pure function.
//
// Most figures are sawtooths with spikes, because logs are truncated, files rotated, and requests queue during
// a stall. A leak raises their floor. So the judge compares the lower quartiles of the first and the last third
// of the second half. The tolerances do not depend on the run's length, so a longer run finds a slower leak.

/** @typedef {Record<string, number>} Figures */
/**
 * @typedef {object} Sample
 * @property {number} seconds since the loads began
 * @property {Record<string, Figures>} members those that never restart
 * @property {Figures} done the completed rounds of each load so far
 * @property {Figures} failed
 */
/** @typedef {{ sample?: Sample, problem?: string, end?: { done: Figures, errors: Figures } }} Line */
/** @typedef {{ text: string, ok: boolean }} Finding */

const MB = 1e6;
/** How much each figure may grow. */
export const TOLERANCES = {
  /** The main thread's objects after a full collection, without code. */
  heap: 1 * MB,
  /** V8 keeps compiling rare paths for a long time. */
  code: 2 * MB,
  /** Buffers, which include caches that fill during the first half hour. */
  external: 12 * MB,
  /** All threads and native allocations. */
  anonymous: 64 * MB,
  /** Connections come and go. One that leaks with each restart adds 22 in a run of 90 minutes. */
  descriptors: 12,
  /** Some first appear with a rare event. Stalls and elections add about 20 in all. */
  series: 30,
  /** One segment. */
  wal: 65 * MB,
  /** The rest of the data directory. */
  data: 8 * MB,
  /** One file. */
  audit: 1.1 * MB,
  backups: 24 * MB,
};
/** These show that the members' background tasks are still working. */
const RISING = ["compactRevision", "auditLines", "backupTime", "archiveTime"];
/** In a shorter run, the second half is still part of the warm-up. */
const JUDGED_SECONDS_MIN = 480;
const WINDOW_SAMPLES_MIN = 5;
const SUCCESSES_PER_FAILURE = 10;

/** @param {Line[]} lines @returns {Finding[]} The run has passed if all of them are `ok`. */
export function judge(lines) {
  const end = lines.find((line) => line.end)?.end;
  return [
    ...Object.entries(end?.errors ?? {}).map(([text, count]) => ({
      ok: true,
      text: `${count} failed ${text}`,
    })),
    ...Object.entries(end?.done ?? {}).map(([load, count]) => ({ ok: count > 0, text: `${load}: ${count}` })),
    ...judgeSamples(lines.flatMap(({ sample }) => sample ?? [])),
    ...lines.flatMap(({ problem }) => (problem === undefined ? [] : { ok: false, text: problem })),
    {
      ok: end !== undefined,
      text: `the final checks of the keys and the backup are ${end ? "complete" : "incomplete"}`,
    },
  ];
}

/** @param {Sample[]} samples @returns {Finding[]} */
function judgeSamples(samples) {
  if (samples.length === 0) return [{ ok: false, text: "there are no samples" }];
  const last = samples.at(-1);
  if (last.seconds < JUDGED_SECONDS_MIN) {
    const isMeasured = (name) => Object.values(last.members).every((figures) => figures[name] > 0);
    const missing = [...Object.keys(TOLERANCES), "auditLines"].filter((name) => !isMeasured(name));
    return [
      ...missing.map((name) => ({ ok: false, text: `${name} was not measured` })),
      { ok: true, text: `growth is not judged in a run of less than ${JUDGED_SECONDS_MIN} s` },
    ];
  }
  const thirds = [4, 5, 6].map((sixth) =>
    samples.filter(({ seconds }) => Math.ceil(6 * (seconds / last.seconds)) === sixth),
  );
  if (thirds.some(({ length }) => length < WINDOW_SAMPLES_MIN))
    return [{ ok: false, text: "the second half has too few samples" }];
  return [
    ...progressOf(thirds[1][0], last),
    ...Object.keys(last.members).flatMap((member) => growthOf(member, thirds)),
  ];
}

/** An idle cluster is level too. @param {Sample} from @param {Sample} to @returns {Finding[]} */
function progressOf(from, to) {
  const loads = Object.keys(to.done).flatMap((load) => {
    const [done, failed] = ["done", "failed"].map(
      (count) => (to[count][load] ?? 0) - (from[count][load] ?? 0),
    );
    // A load that is too rare to be expected in this span only has to succeed if it was attempted.
    const expected = Math.floor((to.done[load] * (1 - from.seconds / to.seconds)) / 4);
    return done >= Math.max(expected, SUCCESSES_PER_FAILURE * failed)
      ? []
      : `${load}: only ${done} succeeded, and ${failed} failed`;
  });
  const tasks = RISING.filter((name) => {
    const [before, after] = [from, to].map(({ members }) =>
      Math.max(...Object.values(members).map((figures) => figures[name] ?? 0)),
    );
    return after <= before;
  }).map((name) => `${name} did not advance`);
  return [...loads, ...tasks].map((text) => ({ ok: false, text: `${text} in the last third of the run` }));
}

/** @param {string} member @param {Sample[][]} thirds @returns {Finding[]} */
function growthOf(member, thirds) {
  return Object.entries(TOLERANCES).map(([name, tolerance]) => {
    const floors = thirds.map((third) => lowerQuartile(third.map(({ members }) => members[member][name])));
    const text = `${member} ${name}: ${floors.map((floor) => format(name, floor)).join(", ")} (may grow by ${format(name, tolerance)})`;
    return { text, ok: floors[2] > 0 && floors[2] - floors[0] <= tolerance };
  });
}

/** @param {number[]} values @returns {number} */
function lowerQuartile(values) {
  return values.toSorted((a, b) => a - b)[values.length >> 2];
}

/** @param {string} name a key of TOLERANCES @param {number} value @returns {string} */
export function format(name, value) {
  return TOLERANCES[name] < MB ? String(value) : `${(value / MB).toFixed(2)} MB`;
}

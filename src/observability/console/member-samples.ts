// Polls every member for the web console: its metrics, and whether a linearizable read through it succeeds. A
// few hours of samples are kept on the server, so that a page can plot the past as soon as it is opened.
// Anyone who can reach a member can read its /metrics and /health, so the samples disclose nothing new.

import { BACKGROUND_CLOCK, type Clock, errorText, withDeadline } from "#base";
import type { Page } from "#client";
import {
  clockAhead,
  type EndpointResponse,
  type Figures,
  figureOf,
  metricsIn,
  noResponse,
  readFailureOf,
  SAMPLES_MAX,
  type Sampled,
  STORED,
} from "#diagnosis";

/** The interval between two stored samples. */
const ROUND_MS = 10_000;
/**
 * Results younger than this are served without polling again. Older ones may predate the operator's last
 * command.
 */
const FRESH_MS = 1000;
/** How long a page waits for slow members before it gets their previous state. */
const WAIT_MS = 1000;
/** The default deadline of each request to a member. */
export const DEADLINE_MS = 5000;

/** A member that can be polled. */
export interface MetricsSource {
  readonly endpoint: string;
  /** Fetches /metrics, and rejects if the member does not respond. */
  scrape(): Promise<Pick<Page, "text"> & Partial<Pick<Page, "certificateEndsMs">>>;
  /** Sends a linearizable read, and rejects with the reason if it fails. */
  read(): Promise<unknown>;
}

interface MemberRecord {
  /**
   * The result of the last scrape. After a failure it keeps the earlier metrics, which identify the member.
   */
  response: EndpointResponse;
  /** The result of the last read that has finished; see `MemberFacts.readFailure`. */
  readFailure?: string | undefined;
  /** The read in flight. */
  reading?: Promise<void> | undefined;
  readonly samples: Figures[];
}

export class MemberSamples {
  private timer: NodeJS.Timeout | undefined;
  private records = new Map<string, MemberRecord>();
  private first = Promise.resolve();
  private round = Promise.resolve();
  private freshUntilMs = 0;

  /** @param sources returns the current members */
  constructor(
    private readonly sources: () => readonly MetricsSource[] | Promise<readonly MetricsSource[]>,
    private readonly deadlineMs = DEADLINE_MS,
    private readonly clock: Pick<Clock, "clearTimer" | "setTimer"> = BACKGROUND_CLOCK,
  ) {}

  start(): void {
    this.first = this.refresh();
    this.timer = setInterval(() => void this.refresh(), ROUND_MS).unref();
  }

  /**
   * Polls the members, unless that has just happened, and returns the samples newer than `after` (Unix
   * milliseconds).
   */
  async since(after: number): Promise<{ members: Sampled[] }> {
    const round = this.refresh();
    await this.first;
    await withDeadline(round, this.clock, WAIT_MS);
    const members = [...this.records.values()].map(({ response, readFailure, samples }) => ({
      ...response,
      readFailure,
      samples: samples.filter(({ at }) => at > after),
    }));
    return { members };
  }

  close(): void {
    clearInterval(this.timer);
  }

  private refresh(): Promise<void> {
    if (Date.now() < this.freshUntilMs) return this.round;
    this.freshUntilMs = Number.POSITIVE_INFINITY;
    this.round = this.pollAll().finally(() => {
      this.freshUntilMs = Date.now() + FRESH_MS;
    });
    return this.round;
  }

  private async pollAll(): Promise<void> {
    // Several members may advertise the same URL, such as http://localhost:2379, each on its own host.
    const listed = await this.sources();
    const sources = listed.filter(
      ({ endpoint }, i) => i === listed.findIndex((one) => one.endpoint === endpoint),
    );
    const known = this.records;
    const records = sources.map(
      ({ endpoint }): MemberRecord =>
        known.get(endpoint) ?? { response: noResponse(endpoint, "no response yet"), samples: [] },
    );
    this.records = new Map(records.map((record) => [record.response.endpoint, record]));
    // All samples of a round get the same time, so that the page can plot them on one axis.
    const at = Date.now();
    await Promise.all(sources.map((source, i) => this.poll(source, records[i], at)));
  }

  /**
   * Without a quorum every read runs into its deadline. The round does not wait for that, so metrics stay
   * current.
   */
  private async poll(source: MetricsSource, record: MemberRecord, at: number): Promise<void> {
    record.reading ??= this.read(source, record);
    await Promise.all([withDeadline(record.reading, this.clock, WAIT_MS), this.scrape(source, record)]);
    if (record.response.failure === "") store(record, at);
  }

  private async read(source: MetricsSource, record: MemberRecord): Promise<void> {
    record.readFailure = await this.ask(source.read()).then(
      () => "",
      (error: unknown) => readFailureOf(errorText(error)),
    );
    record.reading = undefined;
  }

  private async scrape(source: MetricsSource, record: MemberRecord): Promise<void> {
    const beganMs = Date.now();
    try {
      const { text, certificateEndsMs } = await this.ask(source.scrape());
      const metrics = metricsIn(text);
      const clockMs = 1000 * (metrics.etcd_clock_timestamp_seconds?.[0]?.value ?? 0);
      const clockAheadMs = clockMs === 0 ? 0 : clockAhead(clockMs, beganMs, Date.now());
      record.response = { endpoint: source.endpoint, failure: "", metrics, clockAheadMs, certificateEndsMs };
    } catch (error) {
      record.response = { ...record.response, failure: errorText(error) };
    }
  }

  private ask<T>(request: Promise<T>): Promise<T> {
    return withDeadline(request, this.clock, this.deadlineMs, () => {
      throw new Error(`no response within ${this.deadlineMs / 1000} s`);
    });
  }
}

function store({ response, samples }: MemberRecord, at: number): void {
  if (at - (samples.at(-1)?.at ?? 0) < ROUND_MS - FRESH_MS) return;
  const values = Object.entries(STORED).map(([name, metric]) => [name, figureOf(response, metric) ?? null]);
  samples.push({ at, ...Object.fromEntries(values) });
  if (samples.length > SAMPLES_MAX) samples.shift();
}

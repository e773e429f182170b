// Runs the three observers that report faults to an operator: `etcdctl doctor`, the console in a browser, and
// Prometheus with the alerts of contrib/.

import { readFileSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { type Browser, chromium, type Page, type Request } from "playwright-core";
import { stringify } from "yaml";
import { Program } from "../../ecosystem/applications/support.js";
import { CHROMIUM, eventually, freePort } from "../../support/index.js";
import { runOurs } from "../cli/in-process.js";
import { serveConsole } from "../console/served.js";
import { type DiagnosedCluster, USER } from "./diagnosed-cluster.js";

/** What is told of a fault: the name of its alert, and the command; "" without one. */
export type Told = `${string}: ${string}`;

const RULES = new URL("../../../contrib/prometheus/alerts.yml", import.meta.url);

/** The page's pause between two looks. */
const LOOK_MS = 5000;
const TIMER_MS = 500;

function toldOf(alert: string, command = ""): Told {
  return `${alert}: ${command}`;
}

/** The variables of an operator who looks after the cluster. */
export function environmentOf(cluster: DiagnosedCluster): Record<string, string> {
  return {
    ETCDCTL_ENDPOINTS: cluster.endpoints.join(),
    ETCDCTL_CACERT: cluster.file("ca.pem"),
    ETCDCTL_USER: `${USER.username}:${USER.password}`,
  };
}

export async function askDoctor(cluster: DiagnosedCluster, ...flags: readonly string[]): Promise<Told[]> {
  const args = ["doctor", "-w", "json", ...flags];
  const { stdout, stderr } = await runOurs({ args, env: environmentOf(cluster) });
  if (stdout === "") throw new Error(stderr);
  const { findings } = JSON.parse(stdout) as { findings: { alert: string; command: string }[] };
  return findings.map(({ alert, command }) => toldOf(alert, command));
}

/**
 * The first page of `etcdctl console`, with a user who has signed in. Its clock stands still but for `next`.
 */
export class ConsolePage {
  private constructor(private readonly page: Page) {}

  static async open(cluster: DiagnosedCluster): Promise<ConsolePage> {
    const browser: Browser = await chromium.launch({ executablePath: CHROMIUM, args: ["--no-sandbox"] });
    cluster.onEnd(() => browser.close());
    const files = [`--endpoints=${cluster.endpoints.join()}`, `--cacert=${cluster.file("ca.pem")}`];
    const served = await serveConsole(...files);
    cluster.onEnd(() => served.stop());
    const page = await browser.newPage();
    await page.clock.install();
    await page.goto(served.url);
    await page.getByLabel("User", { exact: true }).fill(USER.username);
    await page.getByLabel("Password").fill(USER.password);
    await page.getByRole("button", { name: "Sign in" }).click();
    await page.getByRole("table").first().waitFor();
    await page.clock.pauseAt(Date.now() + 1000);
    return new ConsolePage(page);
  }

  /** Sets its clock to the right time. */
  async setClock(): Promise<void> {
    await this.page.clock.setSystemTime(Date.now());
  }

  /** What it tells after its next look at the members, for which its clock is put forward. */
  async next(): Promise<Told[]> {
    const isLook = (request: Request): boolean => request.url().includes("/samples");
    const sent = this.page.waitForRequest(isLook);
    // A request fails if the clock passes its deadline. `Response.finished` would then wait forever.
    const ended = Promise.race([
      this.page.waitForEvent("requestfinished", isLook),
      this.page.waitForEvent("requestfailed", isLook),
    ]);
    const advance = async (): Promise<void> => {
      // The page sets its timer only when it has processed the last response.
      do await this.page.clock.fastForward(LOOK_MS);
      while ((await Promise.race([sent, sleep(TIMER_MS)])) === undefined);
    };
    await Promise.all([advance(), ended]);
    return this.now();
  }

  private async now(): Promise<Told[]> {
    const cards = await this.page.evaluate<
      [string, string?][]
    >(`[...document.querySelectorAll("[data-alert]")].map(
      (card) => [card.dataset.alert, card.querySelector("code")?.textContent])`);
    return cards.map(([alert, command]) => toldOf(alert, command));
  }
}

interface Alert {
  /** Pending: the fault has not lasted as long as the rule asks. */
  readonly state: "pending" | "firing";
  readonly labels: { readonly alertname: string };
  readonly annotations: { readonly command?: string };
}

export class Alerts {
  private constructor(
    private readonly url: string,
    private readonly cluster: DiagnosedCluster,
  ) {}

  static async start(cluster: DiagnosedCluster): Promise<Alerts> {
    // What is slow lately is slow for some seconds here.
    const rules = readFileSync(RULES, "utf8").replaceAll("[5m]", "[20s]");
    writeFileSync(cluster.file("alerts.yml"), rules);
    const job = { job_name: "etcd", scheme: "https", file_sd_configs: [{ files: ["targets.json"] }] };
    const config = {
      global: { scrape_interval: "1s", scrape_timeout: "1s", evaluation_interval: "1s" },
      rule_files: ["alerts.yml"],
      scrape_configs: [{ ...job, tls_config: { ca_file: "ca.pem" } }],
    };
    writeFileSync(cluster.file("prometheus.yml"), stringify(config));
    const address = `127.0.0.1:${await freePort()}`;
    const alerts = new Alerts(`http://${address}/api/v1/`, cluster);
    alerts.findMembers();
    const program = new Program([
      "prometheus",
      `--config.file=${cluster.file("prometheus.yml")}`,
      `--storage.tsdb.path=${cluster.file("tsdb")}`,
      `--web.listen-address=${address}`,
    ]);
    cluster.onEnd(() => program.end());
    await eventually("Prometheus has seen all members", async () => {
      const { result } = await alerts.get<{ result: { value: [number, string] }[] }>(
        `query?query=${encodeURIComponent('count(etcd_server_id{job="etcd"})')}`,
      );
      // This alert is pending until the rules have been evaluated after the first scrape.
      const hasNoTargets = JSON.stringify(await alerts.get("alerts")).includes("EtcdNoTargets");
      return Number(result[0]?.value[1]) === cluster.endpoints.length && !hasNoTargets;
    });
    return alerts;
  }

  /** Tells Prometheus which members there are. */
  findMembers(): void {
    const targets = this.cluster.endpoints.map((endpoint) => endpoint.replace("https://", ""));
    writeFileSync(this.cluster.file("targets.json"), JSON.stringify([{ targets }]));
  }

  /** @param states that count */
  async told(...states: readonly Alert["state"][]): Promise<Told[]> {
    const { alerts } = await this.get<{ alerts: Alert[] }>("alerts");
    return alerts
      .filter(({ state }) => states.includes(state))
      .map(({ labels, annotations }) => toldOf(labels.alertname, annotations.command));
  }

  private async get<T>(path: string): Promise<T> {
    return ((await (await fetch(this.url + path)).json()) as { data: T }).data;
  }
}

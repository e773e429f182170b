// A Logger that writes a simulated member's log lines into the event trace of the simulation, so that they
// appear next to the faults and messages that caused them.

import type { Logger } from "#base";
import type { Life } from "./life.js";
import type { World } from "./world.js";

export class TraceLogger implements Logger {
  constructor(
    private readonly world: World,
    private readonly life: Life,
  ) {}

  isEnabled(): boolean {
    return true;
  }

  debug(message: string, fields?: Readonly<Record<string, unknown>>): void {
    this.say("debug", message, fields);
  }

  info(message: string, fields?: Readonly<Record<string, unknown>>): void {
    this.say("info", message, fields);
  }

  warn(message: string, fields?: Readonly<Record<string, unknown>>): void {
    this.say("warn", message, fields);
  }

  error(message: string, fields?: Readonly<Record<string, unknown>>): void {
    this.say("error", message, fields);
  }

  private say(level: string, message: string, fields?: Readonly<Record<string, unknown>>): void {
    const rest = Object.entries(fields ?? {}).map(([name, value]) => ` ${name}=${String(value)}`);
    this.world.say(() => `m${this.life.place} ${level}: ${message}${rest.join("")}`);
  }
}

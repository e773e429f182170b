// What the drivers in JavaScript share. ../driver.mjs describes the protocol.

import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";

const { env } = process;
export const urls = env.DRIVER_URLS.split(",");
export const [ca, cert, key] = [env.DRIVER_CA, env.DRIVER_CERT, env.DRIVER_KEY].map(
  (path) => path && readFileSync(path),
);
export const login = env.DRIVER_USER && { username: env.DRIVER_USER, password: env.DRIVER_PASSWORD };

/**
 * @param {Record<string, (reply: (text: string) => void, key: string, number: number) => Promise<void>>} verbs
 * @returns {Promise<never>}
 */
export async function serve(verbs) {
  for await (const line of createInterface(process.stdin)) {
    const [call, verb, name, number] = line.split(" ");
    const reply = (text) => console.log(`${call} ${text.replace(/\s+/g, " ")}`);
    verbs[verb](reply, name, Number(number)).catch((error) => reply(`error ${error} ${error.cause ?? ""}`));
  }
  process.exit();
}

// Attacks through logins. Checking a password is the most expensive thing that an unauthenticated client can
// ask for.

import { messageBytes, rpcpb } from "#proto";
import { type Attack, outcome, pause, summary } from "./member.js";

const AUTHENTICATE = "/etcdserverpb.Auth/Authenticate";
const LOGINS_PER_SECOND = 100;

function login(name: string, password: string): Uint8Array {
  return messageBytes(rpcpb.AuthenticateRequestSchema, { name, password });
}

/** Guesses root's password a hundred times a second. */
export const loginFlood: Attack = (member) =>
  member.withConnection(async (connection) => {
    const guesses: Promise<string>[] = [];
    const intervalMs = 1000 / LOGINS_PER_SECOND;
    const begin = Date.now();
    for (let i = 0; i * intervalMs < member.size.floodMs; i++) {
      guesses.push(outcome(connection, AUTHENTICATE, login("root", `guess ${i}`)));
      await pause(Math.max(0, begin + (i + 1) * intervalMs - Date.now()));
    }
    return { saw: summary(await Promise.all(guesses)) };
  });

/** Passwords and names without a letter, and with a million. */
export const strangePasswords: Attack = async (member) => {
  const long = "p".repeat(1_000_000);
  const requests = [login("root", ""), login("root", long), login(long, "p"), login("", "")];
  const guess = async (message: Uint8Array): Promise<string[]> => {
    const ofOne = await member.onEach(member.size.connections, (connection) => {
      return outcome(connection, AUTHENTICATE, message);
    });
    return ofOne;
  };
  return { saw: summary((await Promise.all(requests.map(guess))).flat()) };
};

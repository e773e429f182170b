// The table of all attacks that `npm run suite attack` runs, by name.

import { idleConnections, unfinishedHandshakes } from "./connections.js";
import {
  cancelledReads,
  metricsPollers,
  pingFlood,
  putFlood,
  resetFlood,
  settingsFlood,
  shutWindows,
  unreadAnswers,
} from "./floods.js";
import {
  answerOfGigabytes,
  costlyTransactions,
  largeReads,
  manyLongRanges,
  nestedComparisons,
  snapshotsAndHashes,
} from "./heavy-requests.js";
import { loginFlood, strangePasswords } from "./logins.js";
import type { Attack } from "./member.js";
import { expiredCalls } from "./paused.js";

export const ATTACKS: Readonly<Record<string, Attack>> = {
  "answer-of-gigabytes": answerOfGigabytes,
  "nested-comparisons": nestedComparisons,
  "costly-transactions": costlyTransactions,
  "large-reads": largeReads,
  "unread-answers": unreadAnswers,
  "shut-windows": shutWindows,
  "cancelled-reads": cancelledReads,
  "many-long-ranges": manyLongRanges,
  "snapshots-and-hashes": snapshotsAndHashes,
  "put-flood": putFlood,
  "metrics-pollers": metricsPollers,
  "reset-flood": resetFlood,
  "ping-flood": pingFlood,
  "settings-flood": settingsFlood,
  "unfinished-handshakes": unfinishedHandshakes,
  "idle-connections": idleConnections,
  "expired-calls": expiredCalls,
};

/** Those against a member with authentication. */
export const LOGIN_ATTACKS: Readonly<Record<string, Attack>> = {
  "login-flood": loginFlood,
  "strange-passwords": strangePasswords,
};

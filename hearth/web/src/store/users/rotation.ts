// Tells a token that this browser is replacing from one whose session has ended. The server refuses both alike.
import { deviceNow } from "../../core/time/serverClock.ts";
import { keep, read } from "../shell/kept.ts";
import { TOKEN } from "./session.ts";

/** When a tab sent a request that replaces the token, until it has the response. */
const STARTED_AT = "rotatingSince";
/** The earlier tokens of the stored token's session. The server no longer accepts them. */
const REPLACED = "replacedTokens";
const MAX_REPLACED = 10;
/** A tab that crashes leaves its mark behind. */
const MAX_WAIT_MS = 60_000;
/** The first pause also lets another tab's write arrive, which the server's refusal can overtake. */
const POLL_INTERVAL_MS = 100;

let running = 0;

const clearMark = () => keep(STARTED_AT, null);

/** Run a request that may replace the token, while every tab holds back its logout. */
export async function duringRotation<T>(work: () => Promise<T>): Promise<T> {
  running += 1;
  keep(STARTED_AT, deviceNow());
  globalThis.addEventListener?.("pagehide", clearMark);
  try {
    return await work();
  } finally {
    running -= 1;
    if (!running) {
      clearMark();
      globalThis.removeEventListener?.("pagehide", clearMark);
    }
  }
}

export function isRotating(): boolean {
  return running > 0 || Math.abs(deviceNow() - read(STARTED_AT, -Infinity)) < MAX_WAIT_MS;
}

/** Return once no tab is waiting for a new token. */
export async function rotationsSettled(): Promise<void> {
  do await new Promise((done) => setTimeout(done, POLL_INTERVAL_MS));
  while (isRotating());
}

/** Call this before the new token is stored. */
export function noteReplaced(token: string): void {
  keep(REPLACED, [...read<string[]>(REPLACED, []), token].slice(-MAX_REPLACED));
}

/** Call this at a login, which continues no earlier session. */
export function forgetReplaced(): void {
  keep(REPLACED, null);
}

/** Return the stored token if it continues the session of `token`. */
export function successorOf(token: string): string | null {
  const stored = read<string | null>(TOKEN, null);
  return stored !== token && read<string[]>(REPLACED, []).includes(token) ? stored : null;
}

// IDs: 64-bit numbers as strings that sort by time. Also nonces for messages that are being sent.
import type { Id } from "./types.ts";

const EPOCH_MS = 1420070400000n;

/** Return a number below 0 if `a` is older than `b`, and 0 if they are equal. */
export function compare(a: Id, b: Id): number {
  return a.length - b.length || (a < b ? -1 : a > b ? 1 : 0);
}

/** Return the newer of two IDs. Null is older than any ID. */
export function newer(a: Id | null | undefined, b: Id | null | undefined): Id | null {
  if (!a || !b) return a ?? b ?? null;
  return compare(a, b) > 0 ? a : b;
}

/** Return the time at which an ID was created, in milliseconds since 1970. */
export function createdMs(id: Id): number {
  return Number((BigInt(id) >> 22n) + EPOCH_MS);
}

/** Return the lowest possible ID of a time. */
export function idAt(ms: number): Id {
  const since = BigInt(Math.max(0, Math.floor(ms))) - EPOCH_MS;
  return since > 0n ? (since << 22n).toString() : "0";
}

/** Return a new nonce of at most 25 characters. `random` gives numbers from 0 to 1. */
export function makeNonce(wallMs: number, random: () => number): string {
  return wallMs.toString(36) + Math.floor(random() * 36 ** 8).toString(36).padStart(8, "0");
}

/** Return the time at which a nonce was made, in milliseconds since 1970. */
export function nonceMs(nonce: string): number {
  return Number.parseInt(nonce.slice(0, -8), 36);
}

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

/** The server's clock was set back from `from` to `to`, and had been ahead since `since`. */
export type ClockCorrection = [since: number, from: number, to: number];

/** The conversions below mirror `Correction` in the server's `core/clock_history.py`. */
const SLOWDOWN = 16;
let corrections: ClockCorrection[] = [];

const endOf = (from: number, to: number): number => from + Math.floor((from - to) / (SLOWDOWN - 1));

/** Take note of the corrections that the server reports, and return whether they have changed. */
export function setClockCorrections(reported: ClockCorrection[]): boolean {
  const isChanged = String(reported) !== String(corrections);
  corrections = reported;
  return isChanged;
}

/** Return the time at which an ID was created, in milliseconds since 1970. For a message, use `sentMs`. */
export function createdMs(id: Id): number {
  let ms = Number((BigInt(id) >> 22n) + EPOCH_MS);
  for (const [since, from, to] of corrections) {
    if (ms >= since && ms <= from) ms -= from - to;
    else if (ms > from && ms <= endOf(from, to)) ms = to + (ms - from - 1) * SLOWDOWN;
  }
  return ms;
}

/** Return the time at which a message was sent. Its ID may say otherwise. */
export function sentMs(message: { id: Id; timestamp?: string }): number {
  return Date.parse(message.timestamp ?? "") || createdMs(message.id);
}

/** Return the lowest possible ID of a time. */
export function idAt(time: number): Id {
  let ms = time;
  for (const [since, from, to] of [...corrections].reverse()) {
    if (ms >= since - (from - to) && ms < to) ms += from - to;
    else if (ms >= to && ms < endOf(from, to)) ms = from + 1 + (ms - to) / SLOWDOWN;
  }
  return rawIdAt(ms);
}

/** Return an ID below all that the server made after it stored a time, even if its clock was ahead then. */
export function rawIdAt(ms: number): Id {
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

// Runs the worker that opens messages.
import { Refusal } from "../../core/api/refusal.ts";
import type { Id } from "../../core/api/types.ts";
import type { Sealed } from "../../core/e2ee/types.ts";
import { common } from "../../i18n/common.ts";
// oxlint-disable-next-line import/default -- Vite generates this export.
import workerUrl from "./open.worker.ts?worker&url";

/** A download can hang on a dead connection. */
const TIMEOUT_MS = 20_000;
const RETRY_MS = 2000;

export interface Envelope {
  ciphertext: string;
  channel: Id;
  user: Id;
}

export interface Job {
  number: number;
  envelopes: Envelope[];
  identities: string[];
}

const rules: { createScriptURL(url: string): string } = { createScriptURL: () => workerUrl };
let policy: typeof rules | undefined;
let worker: Worker | undefined;
let jobs = 0;
const waiting = new Map<number, (results: Sealed[] | null) => void>();

function discard(): void {
  worker?.terminate();
  worker = undefined;
  for (const finish of waiting.values()) finish(null);
}

export function createWorker(): Worker {
  policy ??= (globalThis.window?.trustedTypes?.createPolicy("hearth-e2ee", rules) as typeof rules | undefined) ?? rules;
  return new Worker(policy.createScriptURL(workerUrl), { type: "module" });
}

/** Start the worker, so that it loads while a request is on its way. */
export function startOpener(): Worker {
  if (worker) return worker;
  worker = createWorker();
  worker.onmessage = ({ data }: MessageEvent<{ number: number; results: Sealed[] | null }>) =>
    waiting.get(data.number)?.(data.results);
  worker.onerror = discard;
  return worker;
}

/** Open messages. A failure of the worker says nothing about them, so it throws like a failed network. */
export async function openEnvelopes(envelopes: Envelope[], identities: string[]): Promise<Sealed[]> {
  if (!identities.length || !envelopes.length) return envelopes.map(() => ({ status: "locked" }));
  const number = ++jobs;
  const { promise, resolve } = Promise.withResolvers<Sealed[] | null>();
  startOpener().postMessage({ number, envelopes, identities } satisfies Job);
  waiting.set(number, resolve);
  const timer = setTimeout(discard, TIMEOUT_MS);
  const results = await promise;
  clearTimeout(timer);
  waiting.delete(number);
  if (!results) throw new Refusal(0, 0, common.loadFailed);
  return results;
}

/** Open messages, however many attempts the worker or a download needs. */
export async function retryOpening(open: () => Promise<void>, isWanted: () => boolean): Promise<void> {
  while (isWanted()) {
    try {
      return await open();
    } catch {
      await new Promise((done) => setTimeout(done, RETRY_MS));
    }
  }
}

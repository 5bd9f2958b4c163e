// Starts the encryption worker, and keeps it between connections: a call must reconnect even if its files can't be fetched.
// oxlint-disable import/default -- Vite generates these exports.
import wasmUrl from "@snazzah/davey-wasm32-wasi/davey.wasm32-wasi.wasm?url";
import workerUrl from "./dave.worker.ts?worker&url";
import type { ToWorker } from "./protocol.ts";

const LOAD_TIMEOUT_MS = 25_000;
const IDLE_TIMEOUT_MS = 300_000;

const rules: { createScriptURL(url: string): string } = { createScriptURL: () => workerUrl };

let policy: typeof rules | undefined;
let current: { worker: Worker; ready: Promise<unknown> } | null = null;
let idleTimer: ReturnType<typeof setTimeout> | undefined;

function spawn(): NonNullable<typeof current> {
  policy ??= (window.trustedTypes?.createPolicy("hearth-dave", rules) as typeof rules | undefined) ?? rules;
  const worker = new Worker(policy.createScriptURL(workerUrl), { type: "module" });
  worker.addEventListener("error", () => current?.worker === worker && discard());
  const ready = new Promise((resolve, reject) => {
    worker.onmessage = resolve;
    worker.onerror = reject;
    setTimeout(reject, LOAD_TIMEOUT_MS);
    WebAssembly.compileStreaming(fetch(wasmUrl))
      .then((module) => worker.postMessage({ type: "load", module } satisfies ToWorker))
      .catch(reject);
  });
  return { worker, ready };
}

function discard(): void {
  current?.worker.terminate();
  current = null;
}

/** Return the worker once it's ready, or null if this browser can't encrypt. It serves one connection at a time. */
export async function acquireWorker(): Promise<Worker | null> {
  if (!("RTCRtpScriptTransform" in globalThis)) return null;
  clearTimeout(idleTimer);
  try {
    const { worker, ready } = (current ??= spawn());
    await ready;
    return worker;
  } catch {
    discard();
    return null;
  }
}

/** Start loading ahead of a connection. */
export function preloadWorker(): void {
  if (current) return;
  void acquireWorker();
  releaseWorker();
}

export function releaseWorker(): void {
  clearTimeout(idleTimer);
  idleTimer = setTimeout(discard, IDLE_TIMEOUT_MS);
}

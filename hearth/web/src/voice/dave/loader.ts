// Starts the encryption worker, and keeps it between connections: a call must reconnect even if its files can't be fetched.
// oxlint-disable import/default -- Vite generates these exports.
import wasmUrl from "@snazzah/davey-wasm32-wasi/davey.wasm32-wasi.wasm?url";
import { urgentCredentials } from "../../core/api/pools.ts";
import workerUrl from "./dave.worker.ts?worker&url";
import type { ToWorker } from "./protocol.ts";

export interface LoadingWorker {
  worker: Worker;
  /** Whether the library has loaded. Until then, the worker accepts transforms, but no messages. */
  loaded: Promise<boolean>;
}

/** Less than the server waits for a key package or a media connection. */
const LOAD_TIMEOUT_MS = 25_000;
const RETRY_DELAYS_MS = [250, 750, 2_000];
const IDLE_TIMEOUT_MS = 300_000;

const rules: { createScriptURL(url: string): string } = { createScriptURL: () => workerUrl };

let policy: typeof rules | undefined;
let current: LoadingWorker | null = null;
let idleTimer: ReturnType<typeof setTimeout> | undefined;

async function compile([delayMs, ...later] = RETRY_DELAYS_MS): Promise<WebAssembly.Module> {
  try {
    return await WebAssembly.compileStreaming(fetch(wasmUrl, { credentials: urgentCredentials() }));
  } catch (error) {
    if (delayMs === undefined || error instanceof WebAssembly.CompileError) throw error;
    await new Promise((resolve) => setTimeout(resolve, delayMs));
    return compile(later);
  }
}

function spawn(): LoadingWorker {
  policy ??= (window.trustedTypes?.createPolicy("hearth-dave", rules) as typeof rules | undefined) ?? rules;
  const worker = new Worker(policy.createScriptURL(workerUrl), { type: "module" });
  const fail = () => {
    if (current?.worker === worker) discard();
    return false;
  };
  worker.addEventListener("error", fail);
  const ready = new Promise((resolve, reject) => {
    worker.onmessage = resolve;
    worker.onerror = reject;
    setTimeout(reject, LOAD_TIMEOUT_MS);
    compile()
      .then((module) => worker.postMessage({ type: "load", module } satisfies ToWorker))
      .catch(reject);
  });
  return { worker, loaded: ready.then(() => true, fail) };
}

function discard(): void {
  current?.worker.terminate();
  current = null;
}

/** Return the worker, or null if this browser can't encrypt. It serves one connection at a time. */
export function acquireWorker(): LoadingWorker | null {
  if (!("RTCRtpScriptTransform" in globalThis && "WebAssembly" in globalThis)) return null;
  clearTimeout(idleTimer);
  try {
    return (current ??= spawn());
  } catch {
    return null;
  }
}

/** Start loading ahead of a connection. */
export function preloadWorker(): void {
  if (current) return;
  acquireWorker();
  releaseWorker();
}

export function releaseWorker(): void {
  clearTimeout(idleTimer);
  idleTimer = setTimeout(discard, IDLE_TIMEOUT_MS);
}

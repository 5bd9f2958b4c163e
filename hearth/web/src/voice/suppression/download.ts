// Downloads the model of strong noise suppression, once per page.
import { linkTimeout } from "../../core/api/link.ts";
import weightsUrl from "./deepfilternet2.bin?url";
import { binary as kernel } from "./kernel.wat";
import type { Model } from "./model.ts";

const DOWNLOAD_TIMEOUT_MS = 120_000;
/** Enough to read the model from the browser's cache. */
const WAIT_MS = 500;

let downloading: Promise<Model> | null = null;

async function download(): Promise<Model> {
  if (!WebAssembly.validate(kernel)) throw new Error("no WebAssembly SIMD");
  const response = await fetch(weightsUrl, { priority: "low", signal: linkTimeout(DOWNLOAD_TIMEOUT_MS) });
  if (!response.ok) throw new Error(`status ${response.status}`);
  return { kernel, weights: await response.arrayBuffer() };
}

/** Return the model. After a failure, the next call tries again. */
export function loadModel(): Promise<Model> {
  downloading ??= download().catch((error: unknown) => {
    downloading = null;
    throw error;
  });
  return downloading;
}

/** Return the model if it arrives within a moment, so that a microphone never waits for a download. */
export function loadModelQuickly(): Promise<Model | null> {
  const timeout = new Promise<null>((resolve) => {
    setTimeout(resolve, WAIT_MS, null);
  });
  return Promise.race([loadModel().catch(() => null), timeout]);
}

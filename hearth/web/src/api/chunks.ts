// Loads the client's lazy code. The build wraps every `import()` in `importChunk`.
//
// Browsers may cache a failed import until the page reloads, including that of a dependency. They never cache a failed
// `fetch`, so a chunk and its dependencies are fetched first, and then imported from the HTTP cache.
import { urgentCredentials } from "../core/api/pools.ts";
import { Refusal } from "../core/api/refusal.ts";
import { common } from "../i18n/common.ts";
import { loadRemainingTexts } from "../i18n/index.ts";
import { fetchAsset, STALL_TIMEOUT_MS } from "../i18n/loading/assets.ts";
import { sendRepeatable } from "./interruption.ts";
import { watchedFetch } from "./watchedFetch.ts";

/** Share a load between its callers, and forget it if it fails. */
function cached<T>(load: (name: string) => Promise<T>): (name: string) => Promise<T> {
  const loads = new Map<string, Promise<T>>();
  return (name) => {
    const loading = loads.get(name) ?? load(name);
    loads.set(name, loading);
    loading.catch(() => loads.delete(name));
    return loading;
  };
}

function fetchChunk(url: string): Promise<Response> {
  // Firefox caches requests without credentials separately, so the import would download the file again.
  const credentials = /firefox/i.test(navigator.userAgent) ? "same-origin" : urgentCredentials();
  return watchedFetch(url, { credentials }, { repeat: "alongside", stallMs: STALL_TIMEOUT_MS });
}

const download = cached(async (name) => {
  const response = await sendRepeatable(() => fetchAsset(name, fetchChunk)).catch(() => Response.error());
  // A captive portal responds with a page of its own.
  const isScript = response.headers.get("Content-Type")?.includes("javascript");
  if (response.ok && isScript) return;
  // Status 0 stands for a failed network, and is retried.
  throw new Refusal(response.status === 404 ? 404 : 0, 0, common.loadFailed);
});

/** A chunk reads its texts as soon as it runs. */
const loadTexts = cached(async () => {
  if (!(await loadRemainingTexts())) throw new Refusal(0, 0, common.loadFailed);
}).bind(null, "texts");

/** Run an import once its files have arrived. Vite lists them as `assets/NAME`. */
export async function importChunk<T>(runImport: () => Promise<T>, files: string[] = []): Promise<T> {
  // The main bundle is already running.
  const missing = files.filter((file) => !import.meta.url.endsWith(file));
  await Promise.all([...missing.map((file) => download(file.replace("assets/", ""))), loadTexts()]);
  return runImport();
}

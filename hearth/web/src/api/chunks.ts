// Loads the client's lazy code. The build replaces every `import()` with `importChunk`.
//
// Browsers may cache a failed import until the page reloads, including that of a dependency. They never cache a failed
// `fetch`, so a chunk and its dependencies are fetched first, and then imported from the HTTP cache.
import { Refusal } from "../core/api/refusal.ts";
import { common } from "../i18n/common.ts";
import { loadRemainingTexts } from "../i18n/index.ts";
import { sendRepeatable } from "./interruption.ts";

const TIMEOUT_MS = 30_000;
/** The build starts a chunk with the names of all chunks that it needs. */
const DEPENDENCIES = /^\/\/ needs (.+)/;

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

/** Download a chunk, and return the names of its dependencies. */
const download = cached(async (name) => {
  let status = 0;
  try {
    const response = await sendRepeatable(() => fetch(`/assets/${name}`, { signal: AbortSignal.timeout(TIMEOUT_MS) }));
    const code = await response.text();
    // A captive portal responds with a page of its own.
    const isScript = response.headers.get("Content-Type")?.includes("javascript");
    if (response.ok && isScript) return DEPENDENCIES.exec(code)?.[1]?.split(" ") ?? [];
    if (response.status === 404) {
      status = 404;
      dispatchEvent(new Event("hearth:missing-chunk"));
    }
  } catch {
    // The network failed, which status 0 stands for.
  }
  throw new Refusal(status, 0, common.loadFailed);
});

/** Download everything that importing a chunk needs. */
export async function downloadChunk(name: string): Promise<void> {
  await Promise.all((await download(name)).map(download));
}

/** A chunk reads its texts as soon as it runs. */
const loadTexts = cached(async () => {
  if (!(await loadRemainingTexts())) throw new Refusal(0, 0, common.loadFailed);
}).bind(null, "texts");

const importChunk = cached(async (name): Promise<unknown> => {
  await Promise.all([downloadChunk(name), loadTexts()]);
  return import(/* @vite-ignore */ `/assets/${name}`);
});

Object.assign(globalThis, { importChunk, loadTexts });

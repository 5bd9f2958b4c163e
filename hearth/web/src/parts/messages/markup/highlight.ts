// Highlights code in a web worker. Prism's patterns can backtrack for seconds, and a message must not freeze the page.
import { findLanguage, type Language } from "../../../core/messages/highlighting/languages.ts";
import type { Token } from "../../../core/messages/highlighting/tokenize.ts";
// oxlint-disable-next-line import/default -- Vite generates this export.
import workerUrl from "../../../core/messages/highlighting/prism-worker.ts?worker&url";

const LOAD_TIMEOUT_MS = 30_000;
const TOKENIZE_TIMEOUT_MS = 3000;
const MAX_CACHED_BLOCKS = 100;

const rules: { createScriptURL(url: string): string } = { createScriptURL: () => workerUrl };
const policy = (window.trustedTypes?.createPolicy("hearth-highlight", rules) as typeof rules | undefined) ?? rules;

/** Scrolling mounts the same blocks again and again. */
const cache = new Map<string, Token[] | null>();
let queue: Promise<Token[] | null> = Promise.resolve(null);
let worker: Worker | undefined;

async function callWorker(text: string, language: Language, timeoutMs: number): Promise<Token[] | null> {
  let timer: number | undefined;
  const tokens = await new Promise<Token[] | null>((resolve) => {
    worker ??= new Worker(policy.createScriptURL(workerUrl), { type: "module" });
    worker.onmessage = ({ data }: MessageEvent<Token[] | null>) => resolve(data);
    worker.onerror = () => resolve(null);
    worker.postMessage([text, language]);
    timer = window.setTimeout(() => resolve(null), timeoutMs);
  });
  clearTimeout(timer);
  if (!tokens) {
    // The worker is either stuck or remembers a failed import.
    worker?.terminate();
    worker = undefined;
  }
  return tokens;
}

async function tokenizeCached(text: string, language: Language): Promise<Token[] | null> {
  const key = `${language.grammar} ${text}`;
  const cached = cache.get(key);
  if (cached !== undefined) return cached;
  // An empty text loads the grammar, so that a slow network does not count as slow code.
  if (!(await callWorker("", language, LOAD_TIMEOUT_MS))) return null;
  const tokens = await callWorker(text, language, TOKENIZE_TIMEOUT_MS);
  if (cache.size >= MAX_CACHED_BLOCKS) cache.clear();
  cache.set(key, tokens);
  return tokens;
}

/** Return the tokens of code, or null if the language is unknown, fails to load or takes too long. */
export function highlight(text: string, name: string): Promise<Token[] | null> {
  const language = findLanguage(name);
  if (!language) return Promise.resolve(null);
  queue = queue.then(() => tokenizeCached(text, language)).catch(() => null);
  return queue;
}

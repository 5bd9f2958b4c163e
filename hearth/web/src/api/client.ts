// Requests to the API. They carry the token, wait when the server says so, and throw refusals as errors.
import { type Blocked, blockedWords } from "../core/moderation/blocked.ts";
import { deviceId } from "../core/shell/device.ts";
import { Refusal } from "../core/api/refusal.ts";
import { fieldWords, wordsOf } from "../core/api/refusals.ts";
import { sampleClock } from "../core/time/serverClock.ts";
import { chosenLanguage } from "../i18n/index.ts";
import { media } from "../i18n/media.ts";
import { refusals } from "../i18n/refusals.ts";
import { sendChange, sendRepeatable } from "./interruption.ts";

const BASE = "/api/v10";
const TIMEOUT_MS = 20_000;
const MOST_WAITS = 5;
/** Browsers finish small requests after the page has closed, but refuse large ones. */
const SMALL_CHARS = 4000;
/** People notice waits from this number of seconds on. */
const NOTICED_S = 1.5;
/** Requests that the client sends by itself. */
const QUIET = /\/(ack|typing|unread-states?)\b/;

let token: string | null = null;
let voided: () => void = () => {};

/** Send this token with all further requests. `onVoid` is called when the server no longer accepts it. */
export function useToken(next: string | null, onVoid: () => void = () => {}): void {
  token = next;
  voided = onVoid;
}

let slowed: (seconds: number) => void = () => {};

/** Call `tell` when a request waits for the server's rate limit and nothing else shows it. */
export function whenSlowed(tell: (seconds: number) => void): void {
  slowed = tell;
}

let answered: () => void = () => {};

/** Call `tell` at each answer of the server, except errors of its own. */
export function whenAnswered(tell: () => void): void {
  answered = tell;
}

export interface Options {
  body?: unknown;
  /** Each item of a list becomes a parameter of the same name. */
  query?: Record<string, string | number | boolean | null | undefined | string[]>;
  signal?: AbortSignal;
  reason?: string;
  headers?: Record<string, string>;
  /** Time for the whole request, if it has large files. */
  timeoutMs?: number;
  /** Whether the request outlives the page. */
  keepalive?: boolean;
  /** Whether the caller keeps the order itself, and a second attempt has no second effect. */
  isRepeatable?: boolean;
  /** Called when the server asks to wait for so many seconds, with its reason. */
  limited?: (seconds: number, why: Refusal) => void;
}

/** Send a request and return its reply, or null for a reply without a body. Waits after a 429; throws `Refusal`. */
export async function request<T = unknown>(method: string, path: string, options: Options = {}): Promise<T> {
  const query = new URLSearchParams();
  for (const [key, value] of Object.entries(options.query ?? {})) {
    if (Array.isArray(value)) for (const each of value) query.append(key, each);
    else if (value !== null && value !== undefined) query.set(key, String(value));
  }
  const url = `${BASE}${path}${query.size ? `?${query}` : ""}`;
  const headers: Record<string, string> = { "X-Hearth-Lean": "1", ...options.headers };
  if (token) headers.Authorization = token;
  // Without a choice, the browser names its own languages.
  const language = chosenLanguage();
  if (language) headers["Accept-Language"] = language;
  if (path.startsWith("/auth/")) headers["X-Fingerprint"] = deviceId();
  if (options.reason) headers["X-Audit-Log-Reason"] = encodeURIComponent(options.reason);
  let body: BodyInit | undefined;
  if (options.body instanceof FormData || options.body instanceof Blob) body = options.body;
  else if (options.body !== undefined) {
    headers["Content-Type"] = "application/json";
    body = JSON.stringify(options.body);
  }
  // A change counts even if the person closes the page right after the click. The outbox repeats messages.
  const keepalive = method !== "GET" && method !== "POST" && (!body || (typeof body === "string" && body.length < SMALL_CHARS));
  for (let waits = 0; ; waits += 1) {
    const sent = token;
    let reply: Response;
    let data: unknown = null;
    try {
      let [sentAt, attempts] = [0, 0];
      const send = () => {
        const timeout = AbortSignal.timeout(options.timeoutMs ?? TIMEOUT_MS);
        const signal = options.signal ? AbortSignal.any([options.signal, timeout]) : timeout;
        sentAt = performance.now();
        attempts += 1;
        return fetch(url, { method, headers, body, signal, keepalive: options.keepalive ?? keepalive });
      };
      // A page that is closing can't wait.
      reply = await (options.keepalive ? send() : method === "GET" || options.isRepeatable ? sendRepeatable(send) : sendChange(send, method !== "POST"));
      // Only the response to the first attempt was lost.
      if (attempts > 1 && method === "DELETE" && reply.status === 404) return null as T;
      // The header drops up to a second. An error page may come from a proxy with another clock.
      if (reply.ok) sampleClock(Date.parse(reply.headers.get("date") ?? ""), performance.now() - sentAt + 1000);
      // A proxy refuses with a page of its own. Retrying as after a lost connection would not help.
      if (reply.status === 413 || reply.status === 403) data = await reply.json().catch(() => null);
      else if (reply.status !== 204) data = await reply.json();
    } catch (error) {
      if (options.signal?.aborted) throw error;
      throw new Refusal(0, 0, refusals.silent);
    }
    if (reply.status < 500) answered();
    if (reply.ok) return data as T;
    const refusal = refusalOf(reply.status, data);
    if (reply.status === 429 && waits < MOST_WAITS) {
      const wait = (data as { retry_after?: number }).retry_after ?? 1;
      if (options.limited) options.limited(wait, refusal);
      else if (wait >= NOTICED_S && !QUIET.test(path)) slowed(wait);
      await new Promise((done) => setTimeout(done, wait * 1000));
      continue;
    }
    if (reply.status === 401 && sent && sent === token) voided();
    const why = (data as { automod?: Blocked } | null)?.automod;
    if (why) refusal.message = blockedWords(why);
    throw refusal;
  }
}

/** Return the refusal that a reply stands for. */
export function refusalOf(status: number, data: unknown): Refusal {
  const { code = 0, message = status === 413 ? media.proxyLimit : refusals.status({ status: String(status) }), reason, errors } = (data ?? {}) as {
    code?: number;
    message?: string;
    reason?: string;
    errors?: unknown;
  };
  const fields: Record<string, string> = {};
  collect(errors, [], fields);
  const first = Object.values(fields)[0];
  return new Refusal(status, code, first ?? wordsOf(code, message, reason), fields);
}

function collect(errors: unknown, path: string[], into: Record<string, string>): void {
  if (typeof errors !== "object" || errors === null) return;
  for (const [key, value] of Object.entries(errors)) {
    if (key === "_errors") {
      const first = (value as { code: string; message: string }[])[0];
      if (first) into[path.join(".")] = fieldWords(first.code, first.message);
    } else collect(value, [...path, key], into);
  }
}

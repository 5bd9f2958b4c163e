// Requests to the API. They carry the token, wait when the server says so, and throw refusals as errors.
import { type Blocked, blockedWords } from "../core/moderation/blocked.ts";
import { deviceId } from "../core/shell/device.ts";
import { urgentCredentials } from "../core/api/pools.ts";
import { Refusal } from "../core/api/refusal.ts";
import { fieldWords, wordsOf } from "../core/api/refusals.ts";
import type { Original } from "../core/e2ee/requests.ts";
import { sampleClock } from "../core/time/serverClock.ts";
import { chosenLanguage } from "../i18n/index.ts";
import { media } from "../i18n/media.ts";
import { refusals } from "../i18n/refusals.ts";
import { abandonChange, changeHeader } from "./abandoned.ts";
import { newKey, takesKey, withKey } from "./idempotency.ts";
import { sendChange, sendRepeatable } from "./interruption.ts";
import { type Watch, watchedFetch } from "./watchedFetch.ts";
import { isGuestPage } from "../core/shell/storage.ts";

const BASE = "/api/v10";
const MOST_WAITS = 5;
/** A larger body, such as an avatar, takes seconds on a slow link. */
const LARGE_CHARS = 30_000;
/** Browsers finish small requests after the page has closed, but refuse large ones. */
const SMALL_CHARS = 4000;
const LARGE_TIMEOUT_MS = 120_000;
/** People notice waits from this number of seconds on. */
const NOTICED_S = 1.5;
/** Requests that the client sends by itself. */
const QUIET = /\/(ack|typing|unread-states?)\b/;
/** All that a guest can read. Messages can refer to much more, which the client would look up in vain. */
const GUEST_READS = /^\/channels\/\d+\/messages(\/\d+(\/reactions\/.+)?)?$|\/server-config$/;

let token: string | null = null;
let voided: () => Promise<void> | void = () => {};
/** The earlier tokens of this session. */
const replaced = new Set<string>();

/** Send this token with all further requests. `onVoid` is called when the server no longer accepts it, and may replace it. */
export function useToken(next: string | null, onVoid: typeof voided = () => {}): void {
  token = next;
  voided = onVoid;
  replaced.clear();
}

/** Continue the session with a new token. Requests that are refused for the old one are sent again. */
export function replaceToken(next: string): void {
  if (token) replaced.add(token);
  token = next;
}

let sessionChanges = new AbortController();

/** Abort the session's unfinished changes, except those that outlive the page. The server may already have some. */
export function abortChanges(): void {
  sessionChanges.abort();
  sessionChanges = new AbortController();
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

let changing: (method: string, path: string, body: unknown) => void = () => {};

/** Call `tell` before each attempt of a request other than a GET. */
export function whenChanging(tell: typeof changing): void {
  changing = tell;
}

type Filter = (method: string, path: string, options: Options, send: (options: Options) => Promise<unknown>) => Promise<unknown>;

let filter: Filter = (_method, _path, options, send) => send(options);

/** Pass every request through `next`, which may refuse it, or change its body and its response. */
export function useFilter(next: Filter): void {
  filter = next;
}

export interface Options {
  body?: unknown;
  /** The scheduled message that the request changes. Its conversation may be encrypted. */
  original?: Original;
  /** Each item of a list becomes a parameter of the same name. */
  query?: Record<string, string | number | boolean | null | undefined | string[]>;
  signal?: AbortSignal;
  reason?: string;
  headers?: Record<string, string>;
  /** Time until the response, if the request has large files or takes the server long. */
  timeoutMs?: number;
  /** Whether the request outlives the page. Chromium may then send it again after an abort, so a late arrival must be harmless. */
  keepalive?: boolean;
  /** Whether the caller keeps the order itself, and a second attempt has no second effect. */
  isRepeatable?: boolean;
  /** The idempotency key of a POST. By default, equal requests share one until the server has answered. */
  key?: string;
  /** Whether the key is that of an earlier submission. If that took effect, this one fails, because it may mean a second effect. */
  isResubmitted?: boolean;
  /** The ID of a PUT, PATCH or DELETE, if the caller stores it so that a later page can abandon the change. */
  changeId?: string;
  /** Whether a DELETE fails if its object is already gone, because that may mean the opposite, such as sent or restored. */
  mustExist?: boolean;
  /** Whether the response may bring a new token. Other requests wait for that after a 401, so this one must not. */
  rotatesToken?: boolean;
  /** Called before each attempt, which it can prevent by aborting `signal` or throwing a `Refusal`. */
  beforeAttempt?: () => void;
  /** Receives the headers of a successful response. */
  onHeaders?: (headers: Headers) => void;
  /** Called when the server asks to wait for so many seconds, with its reason. */
  limited?: (seconds: number, why: Refusal) => void;
}

/** Send a request and return its reply, or null for a reply without a body. Waits after a 429; throws `Refusal`. */
export async function request<T = unknown>(method: string, path: string, options: Options = {}): Promise<T> {
  if (isGuestPage && token && method === "GET" && !GUEST_READS.test(path)) throw refusalOf(403, { code: 50001 });
  if (!options.key && !options.isRepeatable && !options.keepalive && takesKey(method, path)) {
    return withKey([path, options.query, options.body, options.reason], (key, isResubmitted) => request<T>(method, path, { ...options, key, isResubmitted }));
  }
  return filter(method, path, options, (filtered) => exchange(method, path, filtered)) as Promise<T>;
}

async function exchange<T>(method: string, path: string, options: Options): Promise<T> {
  const query = new URLSearchParams();
  for (const [key, value] of Object.entries(options.query ?? {})) {
    if (Array.isArray(value)) for (const each of value) query.append(key, each);
    else if (value !== null && value !== undefined) query.set(key, String(value));
  }
  const url = `${BASE}${path}${query.size ? `?${query}` : ""}`;
  // Login proxies refuse a request for JSON, instead of starting a login that would disturb one in another tab.
  const headers: Record<string, string> = { Accept: "application/json", "X-Hearth-Lean": "1", ...options.headers };
  let sent = token;
  if (sent) headers.Authorization = sent;
  // Without a choice, the browser names its own languages.
  const language = chosenLanguage();
  if (language) headers["Accept-Language"] = language;
  if (path.startsWith("/auth/") && path !== "/auth/registration") headers["X-Fingerprint"] = deviceId();
  if (options.key) headers["Idempotency-Key"] = options.key;
  if (options.isResubmitted) headers["X-Hearth-No-Replay"] = "1";
  if (options.reason) headers["X-Audit-Log-Reason"] = encodeURIComponent(options.reason);
  let body: BodyInit | undefined;
  if (options.body instanceof FormData || options.body instanceof Blob) body = options.body;
  else if (options.body !== undefined) {
    headers["Content-Type"] = "application/json";
    body = JSON.stringify(options.body);
  }
  const signals = options.signal ? [options.signal] : [];
  if (sent && method !== "GET" && !options.keepalive) signals.push(sessionChanges.signal);
  const signal = signals.length > 1 ? AbortSignal.any(signals) : signals[0];
  const isUnordered = method === "GET" || options.isRepeatable;
  const canRepeat = method !== "POST" || options.key !== undefined;
  // A fetch doesn't report the progress of its upload.
  const isLarge = typeof body === "string" ? body.length > LARGE_CHARS : body !== undefined;
  const watch: Watch = { repeat: canRepeat ? "after" : "never", stallMs: options.timeoutMs, isLong: isLarge || options.timeoutMs !== undefined };
  if (isUnordered) watch.repeat = "alongside";
  if (isLarge) watch.stallMs ??= LARGE_TIMEOUT_MS;
  // A file would hold up all later changes until it has arrived, and its key makes a late attempt harmless.
  const skipsQueue = isUnordered || (isLarge && options.key !== undefined);
  const setsState = method !== "GET" && method !== "POST";
  // A change counts even if the person closes the page right after the click. The next page sends a stored one.
  const isSmall = body === undefined || (typeof body === "string" && body.length < SMALL_CHARS);
  const keepalive = options.keepalive ?? (setsState && isSmall && !options.changeId);
  for (let waits = 0; ; waits += 1) {
    let reply: Response;
    let data: unknown = null;
    let [sentAt, attempts] = [0, 0];
    let isSettled = false;
    // An earlier round may have abandoned its ID.
    const changeId = (waits === 0 && options.changeId) || newKey();
    try {
      const send = () => {
        options.beforeAttempt?.();
        if (method !== "GET") changing(method, path, options.body);
        sentAt = performance.now();
        attempts += 1;
        if (setsState) headers["X-Hearth-Change"] = changeHeader(changeId);
        const credentials = isLarge ? "same-origin" : urgentCredentials();
        return watchedFetch(url, { method, headers, body, credentials, signal, keepalive }, watch);
      };
      // A page that is closing can't wait.
      reply = await (options.keepalive ? send() : skipsQueue ? sendRepeatable(send) : sendChange(send, { path, isRepeatable: canRepeat, isLarge }));
      // A proxy that reports an error may still deliver the request.
      isSettled = attempts === 1 && reply.status < 500;
      // The header drops up to a second. An error page may come from a proxy with another clock.
      if (reply.ok) sampleClock(Date.parse(reply.headers.get("date") ?? ""), performance.now() - sentAt + 1000);
      if (reply.status !== 204) data = await reply.json();
    } catch (error) {
      if (options.signal?.aborted || error instanceof Refusal) throw error;
      throw new Refusal(0, 0, refusals.silent);
    } finally {
      if (setsState && attempts > 0 && !isSettled) abandonChange(changeId);
    }
    if (reply.status < 500) answered();
    if (reply.ok) {
      options.onHeaders?.(reply.headers);
      return data as T;
    }
    // It's gone either way: somebody else was first, or the response to an earlier attempt was lost.
    if (method === "DELETE" && reply.status === 404 && (attempts > 1 || !options.mustExist)) return null as T;
    const refusal = refusalOf(reply.status, data);
    if (reply.status === 429 && waits < MOST_WAITS) {
      const wait = (data as { retry_after?: number }).retry_after ?? 1;
      if (options.limited) options.limited(wait, refusal);
      else if (wait >= NOTICED_S && !QUIET.test(path)) slowed(wait);
      await new Promise((done) => setTimeout(done, wait * 1000));
      continue;
    }
    if (reply.status === 401 && sent) {
      const verdict = sent === token ? voided() : undefined;
      if (!options.rotatesToken) await verdict;
      if (token && replaced.has(sent)) {
        sent = token;
        headers.Authorization = token;
        continue;
      }
    }
    refusal.details = data;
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

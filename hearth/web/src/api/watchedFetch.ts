// A `fetch` that reports its delays to the connection monitor, and follows the monitor's verdicts.
import { DeadConnection, doubt, onLink, usedPools } from "../core/api/link.ts";
import { setReserved, suspendReserve } from "../core/api/pools.ts";
import { responderOf } from "../core/api/responder.ts";
import { requireOwn } from "./proxy.ts";

/** A request without progress for this long is late, and after twice the time it's stuck. */
const LATE_MS = 1500;
/** A slow link may take any time, as long as data keeps arriving. */
const STALL_MS = 20_000;
/** Data that arrived this recently shows that a request's own connection works. */
const FLOWING_MS = 500;
/** The last chance of a request that can't be repeated, once the connection counts as dead. */
const GRACE_MS = 3000;

export interface Watch {
  /** When a second attempt is safe: `after` the first one is aborted, or even `alongside` it. */
  repeat: "never" | "after" | "alongside";
  /** The longest time without data. */
  stallMs?: number;
  /** Whether a long wait is normal, because the request is large or the server has much to do. */
  isLong?: boolean;
  /** Whether the body may be too large for memory. It then goes into a blob, which the browser can move to disk. */
  isFile?: boolean;
}

/** When any request last received data. */
let anyDataAt = -Infinity;

type ReadBody = (response: Response) => Promise<Response>;

async function readIntoMemory(response: Response, onData: () => void): Promise<Response> {
  const reader = response.body && response.clone().body?.getReader();
  if (!reader) return response;
  while (!(await reader.read()).done) onData();
  return response;
}

async function readIntoBlob(response: Response, onData: () => void): Promise<Response> {
  if (!response.body) return response;
  const progress = new TransformStream<Uint8Array, Uint8Array>({
    transform(chunk, stream) {
      onData();
      stream.enqueue(chunk);
    },
  });
  const blob = await new Response(response.body.pipeThrough(progress)).blob();
  return new Response(blob, { status: response.status, headers: response.headers });
}

async function fetchWhole(url: string, init: RequestInit, readBody: ReadBody): Promise<Response> {
  // Only a proxy redirects these requests. Following it to another origin would look like a network error.
  return readBody(await fetch(url, { ...init, redirect: "manual" }));
}

/** Return whether a response is a proxy's demand for a login or, with status 400, for a client certificate. */
async function isProxyChallenge(response: Response): Promise<boolean> {
  const responder = await responderOf(response);
  return responder === "login" || (responder === "proxy" && response.status === 400);
}

/** Send a request with credentials. */
async function fetchPastCache(url: string, init: RequestInit, readBody: ReadBody): Promise<Response> {
  const response = await fetchWhole(url, init, readBody);
  const isGet = (init.method ?? "GET") === "GET";
  // The browser may have cached a login page under this URL.
  if (isGet && response.ok && (await isProxyChallenge(response))) return fetchWhole(url, { ...init, cache: "reload" }, readBody);
  return response;
}

/** Fall back to credentials if a proxy wants them after all, such as outside the home network, or only for some paths. */
async function fetchPastProxy(url: string, init: RequestInit, readBody: ReadBody): Promise<Response> {
  if (init.credentials !== "omit") return fetchPastCache(url, init, readBody);
  try {
    const response = await fetchWhole(url, init, readBody);
    if (!(await isProxyChallenge(response))) return response;
  } catch (error) {
    if (!init.signal?.aborted) suspendReserve();
    throw error;
  }
  setReserved(false);
  // The request hasn't reached Hearth, so it's safe to repeat.
  return fetchPastCache(url, { ...init, credentials: "same-origin" }, readBody);
}

/** Return a response once its whole body has arrived. Throws `ProxyRefusal` if a proxy has stopped the request. */
export async function watchedFetch(url: string, init: RequestInit, watch: Watch): Promise<Response> {
  const { promise, resolve, reject } = Promise.withResolvers<Response>();
  const running = new Set<AbortController>();
  let dataAt = -Infinity;
  /** Counted in checks rather than time, so that a frozen page doesn't blame the connection. */
  let idleChecks = 0;
  let graceTimer: ReturnType<typeof setTimeout> | undefined;
  let isHedged = false;

  const onData = () => {
    dataAt = performance.now();
    anyDataAt = dataAt;
    idleChecks = 0;
    clearTimeout(graceTimer);
  };
  const readBody: ReadBody = (response) => {
    onData();
    return watch.isFile ? readIntoBlob(response, onData) : readIntoMemory(response, onData);
  };
  const attempt = async (cache = init.cache) => {
    const controller = new AbortController();
    const signal = init.signal ? AbortSignal.any([init.signal, controller.signal]) : controller.signal;
    running.add(controller);
    try {
      resolve(await fetchPastProxy(url, { ...init, cache, signal }, readBody));
    } catch (error) {
      if (!signal.aborted) doubt("failed request");
      if (running.size === 1) reject(signal.aborted ? signal.reason : error);
    }
    running.delete(controller);
  };
  const abort = (reason?: Error) => running.forEach((controller) => controller.abort(reason));
  const abandon = () => abort(new DeadConnection());
  const isStuck = () => idleChecks > 1 && !watch.isLong;

  const timer = setInterval(() => {
    idleChecks += 1;
    if (idleChecks * LATE_MS >= (watch.stallMs ?? STALL_MS)) abort(new DOMException("", "TimeoutError"));
    // While other responses arrive, this one may only be waiting for its turn.
    else if (!watch.isLong && performance.now() - anyDataAt > FLOWING_MS) doubt(isStuck() ? "stuck request" : "late request");
  }, LATE_MS);
  const subscriptions = [
    onLink("dead", () => {
      if (performance.now() - dataAt < FLOWING_MS) return;
      if (watch.repeat !== "never") abandon();
      else if (!watch.isLong) graceTimer = setTimeout(abandon, GRACE_MS);
    }),
    onLink("stale", () => {
      const isWaiting = dataAt === -Infinity && watch.repeat === "alongside" && !watch.isLong;
      if (isWaiting || (isStuck() && watch.repeat !== "never")) abandon();
    }),
    onLink("slow", () => {
      if (!isStuck() || isHedged || watch.repeat !== "alongside") return;
      isHedged = true;
      // The browser's cache would make the second attempt wait for the first.
      void attempt("reload");
    }),
  ];

  if (init.credentials) usedPools.add(init.credentials);
  void attempt();
  try {
    return await requireOwn(await promise, init.method);
  } finally {
    clearInterval(timer);
    clearTimeout(graceTimer);
    for (const unsubscribe of subscriptions) unsubscribe();
    abort();
  }
}

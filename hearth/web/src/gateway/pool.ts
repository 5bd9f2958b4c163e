// Reaches the browser's pool of HTTP connections, which has no API: a request takes one, and an abort closes it.
import { onLink, usedPools } from "../core/api/link.ts";
import { isMultiplexed, setReserved, takeSuspension } from "../core/api/pools.ts";
import { hasOwnPolicy } from "../core/api/responder.ts";

/** Browsers keep this many HTTP/1.1 connections to a server. */
const POOL_SIZE = 6;
const RESERVE_TIMEOUT_MS = 20_000;

/** Return whether a trivial request hangs. If so, its connection is closed. */
export async function probeHangs(timeoutMs: number): Promise<boolean> {
  const controller = new AbortController();
  const timer = setTimeout(() => controller.abort(), timeoutMs);
  const init: RequestInit = { method: "HEAD", cache: "no-store", redirect: "manual", signal: controller.signal };
  await Promise.allSettled([...usedPools].map((credentials) => fetch("/healthz", { ...init, credentials })));
  clearTimeout(timer);
  return controller.signal.aborted;
}

/** Close all idle connections that don't answer in time. Each would otherwise swallow one later request. */
export function sweepPool(timeoutMs: number): void {
  for (let count = 0; count < POOL_SIZE; count += 1) void probeHangs(timeoutMs);
}

/** Reserve the pool without credentials for urgent requests, unless a proxy needs a cookie or a client certificate. */
export function reservePool(): void {
  if (isMultiplexed()) return;
  let isKnown = false;
  const probe = async () => {
    isKnown = true;
    try {
      const signal = AbortSignal.timeout(RESERVE_TIMEOUT_MS);
      const response = await fetch("/", { method: "HEAD", cache: "no-store", credentials: "omit", redirect: "manual", signal });
      // A proxy's login page may have status 200 too, but not Hearth's policy.
      setReserved(response.ok && hasOwnPolicy(response));
      isKnown = response.status < 500;
    } catch {
      isKnown = false;
    }
  };
  // A proxy may ask for a login only outside the home network.
  onLink("dead", () => (isKnown = false));
  onLink("recovered", () => {
    if (takeSuspension() || !isKnown) void probe();
  });
  onLink("alive", () => {
    if (takeSuspension()) void probe();
  });
  void probe();
}

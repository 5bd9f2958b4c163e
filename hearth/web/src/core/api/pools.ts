// Keeps urgent requests clear of transfers, which can fill all six HTTP/1.1 connections that a browser's tabs share.
//
// Requests without credentials have six connections of their own, and Hearth uses no cookies.

let isReserved = false;
let isSuspended = false;

/** Record whether requests without credentials reach the server. `gateway/pool.ts` finds out. */
export function setReserved(works: boolean): void {
  isReserved = works;
}

/** Send credentials until the next probe. A missing client certificate looks like any network error. */
export function suspendReserve(): void {
  isReserved = false;
  isSuspended = true;
}

/** Return whether a probe is due because of `suspendReserve`, only once. */
export function takeSuspension(): boolean {
  const wasSuspended = isSuspended;
  isSuspended = false;
  return wasSuspended;
}

/** Return the `credentials` for a small request that somebody waits for. */
export function urgentCredentials(): RequestCredentials {
  return isReserved ? "omit" : "same-origin";
}

/** Return whether the page came over HTTP/2 or HTTP/3, where one connection serves any number of requests. */
export function isMultiplexed(): boolean {
  const [page] = performance.getEntriesByType("navigation") as PerformanceNavigationTiming[];
  return /^h[23]/.test(page?.nextHopProtocol ?? "");
}

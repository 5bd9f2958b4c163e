// Tracks the failed loads that the page still needs, and retries them.
import { createComputed, createSignal, on, onCleanup } from "solid-js";
import { Refusal } from "../../core/api/refusal.ts";

const FIRST_RETRY_MS = 2000;
const MAX_RETRY_MS = 30_000;

/** Something that a mounted component loads. */
export interface Load {
  /** Users aren't told about `background` loads, which only add details. */
  kind: "code" | "data" | "background";
  /** The last attempt's error, until an attempt succeeds. */
  error: () => unknown;
  loading: () => boolean;
  retry: () => void;
}

const [failures, setFailures] = createSignal<Load[]>([]);
export { failures };

/** Return whether the same load may succeed later. */
export const isTransient = (error: unknown): boolean => error instanceof Refusal && (error.passing || error.status === 429);

/** Retry all failed loads now. */
export function retryFailures(): void {
  for (const load of failures()) if (!load.loading()) load.retry();
}

/** List a load while it has failed, and retry it with backoff until its component unmounts. */
export function trackFailures(load: Load): void {
  let delayMs = FIRST_RETRY_MS;
  createComputed(
    on([load.error, load.loading], ([error, loading]) => {
      if (!error) delayMs = FIRST_RETRY_MS;
      // A status such as 403 is the server's answer to a request, but code is never optional.
      if (!error || (load.kind !== "code" && !isTransient(error))) return;
      setFailures((all) => [...all, load]);
      onCleanup(() => setFailures((all) => all.filter((other) => other !== load)));
      if (loading || !isTransient(error)) return;
      const timer = setTimeout(load.retry, delayMs);
      delayMs = Math.min(2 * delayMs, MAX_RETRY_MS);
      onCleanup(() => clearTimeout(timer));
    }),
  );
}

/**
 * Report and retry a load that isn't a resource, such as one that appends pages to a list.
 *
 * Call the result after each attempt: with the error and a way to repeat it, or with nothing after a success.
 * With `isInline`, the caller shows the error, and only the retries are left.
 */
export function createLoadReporter({ isInline = false } = {}): (error?: unknown, retry?: () => unknown) => void {
  const [outcome, setOutcome] = createSignal<{ error?: unknown; retry?: () => unknown }>({});
  const kind = isInline ? "background" : "data";
  trackFailures({ kind, error: () => outcome().error, loading: () => false, retry: () => void outcome().retry?.() });
  return (error, retry) => void setOutcome({ error, retry });
}

const [outageBanners, setOutageBanners] = createSignal(0);

/** Declare that the calling component says that the page is offline, so that no failed load repeats it. */
export function showOutage(): void {
  setOutageBanners((count) => count + 1);
  onCleanup(() => setOutageBanners((count) => count - 1));
}

/** Return whether a banner already gives the reason for an error. */
export const isExplained = (error: unknown): boolean => outageBanners() > 0 && isTransient(error);

type Filter = (load: Load) => boolean;
const [inline, setInline] = createSignal<Filter[]>([]);

/** Keep failures out of the page's status bar while the calling component shows them. */
export function showInline(filter: Filter): void {
  setInline((all) => [...all, filter]);
  onCleanup(() => setInline((all) => all.filter((other) => other !== filter)));
}

/** Missing code is reported even offline, because it leaves a click without any effect. */
const isReported = (load: Load) => load.kind === "code" || (load.kind === "data" && !isExplained(load.error()));

/** Return the failures that no component shows. */
export const unreportedFailures = (): Load[] =>
  failures().filter((load) => isReported(load) && !inline().some((shows) => shows(load)));

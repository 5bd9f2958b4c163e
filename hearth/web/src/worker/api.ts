// The service worker's requests to the API. Each must be safe to repeat.
import { Refusal } from "../core/api/refusal.ts";
import { responderOf } from "../core/api/responder.ts";
import type { Call } from "../core/e2ee/types.ts";

const API = "/api/v10";

const MAX_ATTEMPTS = 3;
const ATTEMPT_TIMEOUT_MS = 8000;
const RETRY_MS = 2000;
/** The browser may stop the worker 30 seconds after an event. */
const MAX_TOTAL_MS = 28_000;

/** Return the function for one event's requests. They all end in time to report a failure. */
export function createRequester(token: string): Call {
  const deadline = Date.now() + MAX_TOTAL_MS;
  const headers = { Authorization: token, "Content-Type": "application/json" };
  return async <T>(method: string, path: string, body?: object) => {
    for (let attempt = 1; attempt <= MAX_ATTEMPTS && Date.now() < deadline; attempt += 1) {
      if (attempt > 1) await new Promise((done) => setTimeout(done, Math.min(RETRY_MS, deadline - Date.now())));
      const signal = AbortSignal.timeout(Math.max(0, Math.min(ATTEMPT_TIMEOUT_MS, deadline - Date.now())));
      const answer = await fetch(API + path, { method, headers, body: JSON.stringify(body), redirect: "manual", signal }).catch(
        () => null,
      );
      if (!answer) continue;
      const responder = await responderOf(answer);
      const result: unknown = await answer.json().catch(() => null);
      if (responder === "hearth" && answer.ok) return result as T;
      if (responder !== "proxy" && answer.status < 500)
        throw new Refusal(answer.status, (result as { code?: number } | null)?.code ?? 0, path);
    }
    throw new Refusal(0, 0, path);
  };
}

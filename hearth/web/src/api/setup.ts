// Requests of the setup page and the help page for devices. They are no operations, and also work without HTTPS.
import type { Authority, Problem, SetupState } from "../core/console/setup.ts";
import { Refusal } from "../core/api/refusal.ts";
import { refusals } from "../i18n/refusals.ts";
import { requireOwn } from "./proxy.ts";

const TIMEOUT_MS = 10_000;

/** Return the state of the setup after an optional choice, or the reason why there is none. */
export async function askSetup(body: object): Promise<SetupState | Problem> {
  try {
    const reply = await fetch("/setup", { method: "POST", body: JSON.stringify({ ...body, origin: location.origin }), signal: AbortSignal.timeout(TIMEOUT_MS) });
    if (reply.ok) return (await reply.json()) as SetupState;
    const said = (await reply.clone().json().catch(() => ({}))) as { problem?: Problem };
    if (said.problem) return said.problem;
    // After the setup, the server no longer knows this path.
    return (await requireOwn(reply)).status < 500 ? "link" : "silent";
  } catch {
    return "silent";
  }
}

/** Return the server's own authority, or null if it has none. */
export async function askAuthority(): Promise<Authority | null> {
  const reply = await fetch("/trust/facts", { signal: AbortSignal.timeout(TIMEOUT_MS) }).then(requireOwn).catch(() => null);
  if (!reply || reply.status >= 500) throw new Refusal(0, 0, refusals.silent);
  return reply.ok ? ((await reply.json()) as Authority | null) : null;
}

// Requests for voice remotes that carry no login and are never retried.
import { Refusal } from "../core/api/refusal.ts";
import { addCodeWords } from "../core/api/refusals.ts";
import { refusals } from "../i18n/refusals.ts";
import { remotes } from "../i18n/remotes.ts";
import { refusalOf } from "./client.ts";
import { ProxyRefusal, requireOwn } from "./proxy.ts";

const TIMEOUT_MS = 10_000;

addCodeWords(remotes.errors);

/** Get JSON from a path, or post `body` there. Throws `Refusal`. */
export async function requestOnce<T>(path: string, body?: object, timeoutMs = TIMEOUT_MS): Promise<T> {
  // With `keepalive`, a release still goes out while the page closes.
  const post = body && { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(body), keepalive: true };
  let reply: Response;
  let data: unknown;
  try {
    reply = await requireOwn(await fetch(path, { ...post, redirect: "manual", signal: AbortSignal.timeout(timeoutMs) }));
    data = await reply.json();
  } catch (error) {
    throw error instanceof ProxyRefusal ? error : new Refusal(0, 0, refusals.silent);
  }
  if (!reply.ok) throw refusalOf(reply.status, data);
  return data as T;
}

// Keeps a proxy's responses from the code that expects Hearth's.
import { announce } from "../core/api/link.ts";
import { Refusal } from "../core/api/refusal.ts";
import { identify, responderOf } from "../core/api/responder.ts";
import { refusals } from "../i18n/refusals.ts";

const DEFAULT_RETRY_S = 5;
const MAX_RETRY_S = 60;

/** A proxy has answered instead of the server. The server hasn't refused anything, so the status is 0. */
export class ProxyRefusal extends Refusal {
  constructor() {
    super(0, 0, refusals.proxy);
  }
}

/** Return whether a proxy's status says something true about the request: too large, too frequent, or no server. */
function isProxyVerdict(status: number): boolean {
  return status === 413 || status === 429 || (status >= 500 && status !== 511);
}

/** Report that a proxy has stopped a request, and return the error to throw. */
function reportInterception(): ProxyRefusal {
  announce("intercepted");
  return new ProxyRefusal();
}

/** Return Hearth's response, or a proxy's verdict without the proxy's body. Throws `ProxyRefusal` for anything else. */
export async function requireOwn(response: Response, method?: string): Promise<Response> {
  if ((await responderOf(response, method)) === "hearth") return response;
  const { status, headers } = response;
  if (!isProxyVerdict(status)) throw reportInterception();
  if (status >= 500) return new Response(null, { status });
  const waitS = Number(headers.get("Retry-After")) || DEFAULT_RETRY_S;
  return Response.json({ retry_after: Math.min(waitS, MAX_RETRY_S) }, { status });
}

/** The response to an `XMLHttpRequest`, whose `response` is JSON. */
export interface Reply {
  status: number;
  response: unknown;
  getResponseHeader(name: string): string | null;
}

/** Like `requireOwn`, for an upload. It treats a proxy's 429 like any other failure that passes. */
export function requireOwnReply(reply: Reply): Reply {
  const { status } = reply;
  const headers = { get: (name: string) => reply.getResponseHeader(name) };
  if (identify({ type: "basic", status, headers }, reply.response) === "hearth") return reply;
  if (status === 429 || !isProxyVerdict(status)) throw reportInterception();
  return { status, response: null, getResponseHeader: () => null };
}

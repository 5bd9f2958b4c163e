// The page that the server sends to browsers now.
import { linkTimeout } from "../core/api/link.ts";
import { urgentCredentials } from "../core/api/pools.ts";
import { pageResponderOf, type Responder } from "../core/api/responder.ts";

const TIMEOUT_MS = 20_000;

/** Return the page's HTML, or an empty text if the server doesn't send it. */
export async function serverPage(): Promise<string> {
  // Sharing the API's connection saves a restarted server one TLS handshake per page.
  const answer = await fetch("/", { cache: "no-cache", credentials: urgentCredentials(), signal: linkTimeout(TIMEOUT_MS) });
  return (await pageResponderOf(answer)) === "hearth" ? await answer.text() : "";
}

/** Return who would answer if the page were loaded again. */
export async function pageResponder(): Promise<Responder> {
  // As with the API, this keeps a proxy from starting a login.
  const headers = { Accept: "application/json" };
  const response = await fetch("/", { headers, cache: "no-cache", redirect: "manual", signal: linkTimeout(TIMEOUT_MS) });
  return pageResponderOf(response);
}

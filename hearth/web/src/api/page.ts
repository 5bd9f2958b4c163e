// The page that the server sends to browsers now.
import { linkTimeout } from "../core/api/link.ts";
import { urgentCredentials } from "../core/api/pools.ts";

const TIMEOUT_MS = 20_000;

/** Return the page's HTML, or an empty text if the server sends an error. */
export async function serverPage(): Promise<string> {
  // Sharing the API's connection saves a restarted server one TLS handshake per page.
  const answer = await fetch("/", { cache: "no-cache", credentials: urgentCredentials(), signal: linkTimeout(TIMEOUT_MS) });
  return answer.ok ? await answer.text() : "";
}

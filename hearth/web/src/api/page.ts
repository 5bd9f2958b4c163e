// The page that the server sends to browsers now.

const TIMEOUT_MS = 20_000;

/** Return the page's HTML, or an empty text if the server sends an error. */
export async function serverPage(): Promise<string> {
  const answer = await fetch("/", { cache: "no-cache", signal: AbortSignal.timeout(TIMEOUT_MS) });
  return answer.ok ? await answer.text() : "";
}

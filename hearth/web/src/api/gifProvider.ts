// Calls the GIF provider, without cookies or a referrer.

const TIMEOUT_MS = 10_000;

/** Return the status, which is 0 without a response, and the body if it is JSON. */
export async function callProvider(url: string): Promise<[status: number, body: unknown]> {
  try {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const response = await fetch(url, { credentials: "omit", referrerPolicy: "no-referrer", signal });
    return [response.status, await response.json().catch(() => undefined)];
  } catch {
    return [0, undefined];
  }
}

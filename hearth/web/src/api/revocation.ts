// Revokes the token of a past logout. It avoids `request`, which sends the token of whoever is logged in by now.
import { watchedFetch } from "./watchedFetch.ts";

const TIMEOUT_MS = 9000;
const RETRY_MS = 5000;

async function tryToRevoke(token: string): Promise<boolean> {
  try {
    const response = await watchedFetch(
      "/api/v10/auth/logout",
      { method: "POST", headers: { Authorization: token }, keepalive: true },
      { repeat: "after", stallMs: TIMEOUT_MS },
    );
    return response.status === 204 || response.status === 401;
  } catch {
    return false;
  }
}

/** Return once the server no longer accepts a token, however many attempts that takes. */
export async function revoke(token: string): Promise<void> {
  while (!(await tryToRevoke(token))) await new Promise((done) => setTimeout(done, RETRY_MS));
}

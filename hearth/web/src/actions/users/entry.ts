// Registration and password reset. Both use up a link, so a retry after a lost response logs in instead.
import { request } from "../../api/client.ts";
import { Refusal } from "../../core/api/refusal.ts";
import type { ResetLinkStatusObject } from "../../core/api/schema.ts";
import { sendOnce } from "../shell/once.ts";
import { enter, type LoggedIn, type Ticket } from "./session.ts";

/** Return the response to a login, or undefined if the server rejects the credentials. */
async function tryLogin(login: string, password: string): Promise<LoggedIn | undefined> {
  try {
    return await request<LoggedIn>("POST", "/auth/login", { body: { login, password } });
  } catch (error) {
    if (error instanceof Refusal && !error.passing) return undefined;
    throw error;
  }
}

/** Create an account, and log in. `extra` has the claim link or invite, unless registration is open. */
export async function register(username: string, password: string, extra: object): Promise<Ticket | null> {
  const send = () => request<LoggedIn>("POST", "/auth/register", { body: { username, password, ...extra } });
  return enter(await sendOnce(username, send, () => tryLogin(username, password)));
}

/** Return the username whose password a reset link can set, or null if the link no longer works. */
export async function checkResetLink(token: string): Promise<string | null> {
  return (await request<ResetLinkStatusObject>("POST", "/auth/reset/check", { body: { token } })).username;
}

/** Set a new password, and log in. If a two-factor code is needed first, the returned ticket is the link's `token`. */
export async function resetPassword(token: string, username: string, password: string, code: string): Promise<Ticket | null> {
  const send = () => request<LoggedIn>("POST", "/auth/reset", { body: { token, password, ...(code && { code }) } });
  const recover = async () => (username && !(await checkResetLink(token)) ? tryLogin(username, password) : undefined);
  return enter(await sendOnce(username, send, recover));
}

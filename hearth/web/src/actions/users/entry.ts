// Registration and password reset. Both use up a link, so a retry after a lost response logs in instead.
import { request } from "../../api/client.ts";
import { Refusal } from "../../core/api/refusal.ts";
import type {
  PasskeyAccountObject,
  PasskeyAssertionForm,
  ResetLinkStatusObject,
  ResetObject,
  LoginMethodsObject,
} from "../../core/api/schema.ts";
import { explainingCode } from "../../core/users/codes.ts";
import { signIn } from "../../i18n/signIn.ts";
import { setSecured } from "../../store/users/secured.ts";
import { confirmAttempt, sendOnce, unconfirmed } from "../shell/once.ts";
import { discardIfObsolete, isDefiniteRefusal } from "./passkeySignals.ts";
import { enter, type LoggedIn, type Ticket } from "./session.ts";
import { createFirstPasskey, logInWithPasskey } from "./signIn.ts";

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

/** The step after a passkey: a second factor, or the recovery key of a new account. An empty key was lost on its way. */
export interface PasskeyOutcome {
  ticket?: Ticket | null;
  recoveryKey?: string;
}

/** Log in with a passkey, which may belong to a sign-up whose response was lost. */
export async function enterWithPasskey(): Promise<PasskeyOutcome> {
  const ticket = await logInWithPasskey();
  if (ticket || !unconfirmed()) return { ticket };
  confirmAttempt();
  const ways = await request<LoginMethodsObject>("GET", "/users/@me/ways-in").catch(() => undefined);
  return ways?.recovery_key === false ? {} : { recoveryKey: "" };
}

/** The passkey of an unanswered sign-up. A retry sends it again, or the device would collect useless ones. */
let unanswered: { username: string; answer: PasskeyAssertionForm } | undefined;

/** Create an account with a new passkey, and log in. */
export async function registerWithPasskey(username: string, extra: object): Promise<PasskeyOutcome> {
  const isRetry = unconfirmed()?.name === username;
  const earlier = unanswered?.username === username ? unanswered.answer : undefined;
  let answer = earlier;
  try {
    answer ??= await createFirstPasskey(username, extra);
    unanswered = { username, answer };
    const body = { ticket: answer.ticket, credential: answer.credential, name: signIn.signup.passkeyName, ...extra };
    const send = () => request<PasskeyAccountObject>("POST", "/auth/passwordless/register", { body });
    const account = await sendOnce(username, send, async () => undefined);
    unanswered = undefined;
    enter(account);
    return { recoveryKey: account.recovery_key };
  } catch (error) {
    // A canceled prompt has no code.
    if (!isDefiniteRefusal(error) || !error.code) throw error;
    unanswered = undefined;
    // The unanswered request with this passkey may still be running.
    const isInDoubt = isRetry && earlier !== undefined;
    if (answer && !isInDoubt) await discardIfObsolete(answer.credential);
    if (!isRetry) throw error;
    // The first attempt has probably taken the name, the ticket or the invite.
    return enterWithPasskey().catch(async (failure) => {
      if (!(failure instanceof Refusal && failure.fields.credential)) throw failure;
      if (earlier) await discardIfObsolete(earlier.credential);
      throw error;
    });
  }
}

/** Return whose password a reset link can set. The username is null if the link no longer works. */
export function checkResetLink(token: string): Promise<ResetLinkStatusObject> {
  return request("POST", "/auth/reset/check", { body: { token } });
}

/** Set a new password, and log in. If a two-factor code is needed first, the returned ticket is the link's `token`. */
export async function resetPassword(token: string, username: string, password: string, code: string): Promise<Ticket | null> {
  const body = { token, password, ...(code && { code }) };
  const send = async (): Promise<LoggedIn> => {
    const reply = await explainingCode(code, request<ResetObject>("POST", "/auth/reset", { body }));
    const { ended = [], backup_codes } = reply;
    if (reply.token && (ended.length || backup_codes)) setSecured({ token: reply.token, ended, backup_codes });
    return reply;
  };
  const recover = async () => (username && !(await checkResetLink(token)).username ? tryLogin(username, password) : undefined);
  return enter(await sendOnce(username, send, recover));
}

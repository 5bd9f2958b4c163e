// Login codes: a logged-in device shows one and approves the new device, which claims it and waits.
import { request } from "../../api/client.ts";
import { Refusal } from "../../core/api/refusal.ts";
import { addCodeWords, addFieldWords } from "../../core/api/refusals.ts";
import type {
  LoginCodeAccountObject,
  LoginCodeObject,
  LoginCodeStatusObject,
  LoginCodeTicketObject,
  LoginCodeTokenObject,
} from "../../core/api/schema.ts";
import { base32 } from "../../core/users/base32.ts";
import { loginCode as text } from "../../i18n/loginCode.ts";
import { keep, read } from "../../store/shell/kept.ts";
import { publicOrigin } from "../../store/shell/origins.ts";
import { TOKEN } from "../../store/users/session.ts";
import { enter } from "./session.ts";

addCodeWords(text.errors);
addFieldWords(text.refused);

const PATH = "/auth/login-code";

export const POLL_MS = 2000;

// The logged-in device

export const createLoginCode = (password: string): Promise<LoginCodeObject> =>
  request("POST", PATH, { body: { password, origin: publicOrigin() } });

export const getLoginCode = (): Promise<LoginCodeStatusObject> => request("GET", PATH);

export const approveLoginCode = (number: string): Promise<void> => request("POST", `${PATH}/approve`, { body: { number } });

export const cancelLoginCode = (): Promise<void> => request("DELETE", PATH);

// The new device

/** A claim that waits for its approval. It is stored, because phones discard a page in the background. */
export interface Claim extends LoginCodeTicketObject {
  username: string;
}

const CLAIM = "loginClaim";
const SECRET = "loginSecret";

let secret = "";

/** Return the secret by which the server recognizes a retry of this browser, even after a reload. */
function getSecret(): string {
  secret ||= read(SECRET, "") || base32(crypto.getRandomValues(new Uint8Array(20)));
  keep(SECRET, secret);
  return secret;
}

const post = <T>(step: string, body: object) => request<T>("POST", `${PATH}/${step}`, { body, isRepeatable: true });

/** Return whether this browser has a session, perhaps in another tab. A code never replaces it. */
export const hasSession = (): boolean => read<string | null>(TOKEN, null) !== null;

export const pendingClaim = (): Claim | null => read<Claim | null>(CLAIM, null);

export function dropClaim(): void {
  secret = "";
  keep(CLAIM, null);
  keep(SECRET, null);
}

/** Return the username of a code's account. */
export async function checkLoginCode(code: string): Promise<string> {
  return (await post<LoginCodeAccountObject>("check", { code, secret: getSecret() })).username;
}

export async function claimLoginCode(code: string, username: string): Promise<Claim> {
  const sent = getSecret();
  const claim = { ...(await post<LoginCodeTicketObject>("claim", { code, secret: sent })), username };
  // A claim that was canceled meanwhile must not log in at the next start.
  if (sent === secret) keep(CLAIM, claim);
  return claim;
}

/** Log in if a claim is approved, and return whether the wait is over. Throws if the claim has ended. */
export async function pollClaim({ ticket }: Claim, isWanted: () => boolean): Promise<boolean> {
  try {
    const { token } = await post<LoginCodeTokenObject>("finish", { ticket });
    if (!token || !isWanted()) return false;
    dropClaim();
    if (!hasSession()) enter({ token });
    return true;
  } catch (error) {
    if (!isWanted() || (error instanceof Refusal && (error.passing || error.status === 429))) return false;
    dropClaim();
    throw error;
  }
}

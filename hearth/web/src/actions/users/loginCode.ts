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
import { formatCodeLink, formatTypedCode, generatePassphrase, type LoginCode } from "../../core/users/loginCodes.ts";
import { userIdOf } from "../../core/users/tokens.ts";
import { loginCode as text } from "../../i18n/loginCode.ts";
import { KEY_TRANSFER, keyState, type KeyTransfer } from "../../store/e2ee/keys.ts";
import { keep, read } from "../../store/shell/kept.ts";
import { publicOrigin } from "../../store/shell/origins.ts";
import { TOKEN } from "../../store/users/session.ts";
import { enter } from "./session.ts";

addCodeWords(text.errors);
addFieldWords(text.refused);

const PATH = "/auth/login-code";

export const POLL_MS = 2000;

// The logged-in device

/** The passphrase of the code that is shown. It is stored, because a phone can discard the page before the approval. */
const PASSPHRASE = "loginPassphrase";

/** Return a new code to type, and its link. If this device has a DM key, both get a part that the server never sees. */
export async function createLoginCode(password: string): Promise<{ code: string; url: string }> {
  const { code, url } = await request<LoginCodeObject>("POST", PATH, { body: { password, origin: publicOrigin() } });
  const passphrase = keyState().dmKey ? generatePassphrase() : undefined;
  keep(PASSPHRASE, passphrase);
  return { code: formatTypedCode({ code, passphrase }), url: formatCodeLink(url, passphrase) };
}

export const getLoginCode = (): Promise<LoginCodeStatusObject> => request("GET", PATH);

async function lockKeys(passphrase: string): Promise<string> {
  const { lockTransfer } = await import("../../core/e2ee/transfer.ts");
  return lockTransfer(keyState(), passphrase);
}

export async function approveLoginCode(number: string): Promise<void> {
  const passphrase = read(PASSPHRASE, "");
  const transfer = passphrase ? await lockKeys(passphrase) : undefined;
  await request("POST", `${PATH}/approve`, { body: { number, transfer } });
  keep(PASSPHRASE, null);
}

export function cancelLoginCode(): Promise<void> {
  keep(PASSPHRASE, null);
  return request("DELETE", PATH);
}

// The new device

/** A claim that waits for its approval. It is stored, because phones discard a page in the background. */
export interface Claim extends LoginCodeTicketObject {
  username: string;
  passphrase?: string;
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
export async function checkLoginCode({ code }: LoginCode): Promise<string> {
  return (await post<LoginCodeAccountObject>("check", { code, secret: getSecret() })).username;
}

export async function claimLoginCode({ code, passphrase }: LoginCode, username: string): Promise<Claim> {
  const sent = getSecret();
  const claim = { ...(await post<LoginCodeTicketObject>("claim", { code, secret: sent })), username, passphrase };
  // A claim that was canceled meanwhile must not log in at the next start.
  if (sent === secret) keep(CLAIM, claim);
  return claim;
}

/** Log in if a claim is approved, and return whether the wait is over. Throws if the claim has ended. */
export async function pollClaim({ ticket, passphrase }: Claim, isWanted: () => boolean): Promise<boolean> {
  try {
    const { token, transfer } = await post<LoginCodeTokenObject>("finish", { ticket });
    if (!token || !isWanted()) return false;
    const user = userIdOf(token);
    // Only a logged-in page can store keys, and a phone may discard this one before it has connected.
    if (user && transfer && passphrase) keep(KEY_TRANSFER, { user, data: transfer, passphrase } satisfies KeyTransfer);
    dropClaim();
    if (!hasSession()) enter({ token });
    return true;
  } catch (error) {
    if (!isWanted() || (error instanceof Refusal && (error.passing || error.status === 429))) return false;
    dropClaim();
    throw error;
  }
}

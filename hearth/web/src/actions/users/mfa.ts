// Turns two-factor authentication on and off.
import { request, useToken } from "../../api/client.ts";
import * as store from "../../store/users/session.ts";
import { apply } from "../../store/index.ts";
import { lost } from "./session.ts";

interface Reply {
  token?: string;
  backup_codes?: { code: string }[];
}

function taken(reply: Reply, on: boolean): void {
  if (reply.token) {
    store.tokenIs(reply.token);
    useToken(reply.token, lost);
  }
  apply("USER_UPDATE", { ...store.me(), mfa_enabled: on });
}

/** Add an authenticator app, and return the recovery codes. */
export async function enableTotp(password: string, secret: string, code: string): Promise<string[]> {
  const reply = await request<Reply>("POST", "/users/@me/mfa/totp/enable", { body: { password, secret, code } });
  taken(reply, true);
  return (reply.backup_codes ?? []).map((one) => one.code);
}

/** Replace all recovery codes, and return the new ones. */
export async function regenerateRecoveryCodes(password: string): Promise<string[]> {
  const reply = await request<Reply>("POST", "/users/@me/mfa/codes-verification", { body: { password, regenerate: true } });
  return (reply.backup_codes ?? []).map(({ code }) => code);
}

export async function disableTotp(code: string): Promise<void> {
  taken(await request<Reply>("POST", "/users/@me/mfa/totp/disable", { body: { code } }), false);
}

/** Return the link that gives a secret to an authenticator app, and its QR code as a data URI. */
export function drawSecret(secret: string): Promise<{ url: string; image: string }> {
  return request("POST", "/users/@me/mfa/totp/qr", { body: { secret } });
}

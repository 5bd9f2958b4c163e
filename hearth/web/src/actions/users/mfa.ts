// Turns two-factor authentication on and off.
import { request } from "../../api/client.ts";
import { explainingCode } from "../../core/users/codes.ts";
import * as store from "../../store/users/session.ts";
import { apply } from "../../store/index.ts";
import { rotateToken } from "./session.ts";

interface Reply {
  token?: string;
  backup_codes?: { code: string }[];
}

function setEnabled(on: boolean): void {
  apply("USER_UPDATE", { ...store.me(), mfa_enabled: on });
}

/** Add an authenticator app, and return the recovery codes. */
export async function enableTotp(password: string, secret: string, code: string): Promise<string[]> {
  const reply = await rotateToken((options) => request<Reply>("POST", "/users/@me/mfa/totp/enable", { ...options, body: { password, secret, code } }));
  setEnabled(true);
  return (reply.backup_codes ?? []).map((one) => one.code);
}

/** Replace all recovery codes, and return the new ones. */
export async function regenerateRecoveryCodes(password: string): Promise<string[]> {
  const reply = await request<Reply>("POST", "/users/@me/mfa/codes-verification", { body: { password, regenerate: true } });
  return (reply.backup_codes ?? []).map(({ code }) => code);
}

export async function disableTotp(code: string): Promise<void> {
  await rotateToken((options) => explainingCode(code, request<Reply>("POST", "/users/@me/mfa/totp/disable", { ...options, body: { code } })));
  setEnabled(false);
}

/** Return the link that gives a secret to an authenticator app, and its QR code as a data URI. */
export function drawSecret(secret: string): Promise<{ url: string; image: string }> {
  return request("POST", "/users/@me/mfa/totp/qr", { body: { secret } });
}

// "Secure my account", and the review of what can act in the user's name.
import { request } from "../../api/client.ts";
import type { ReviewItem, ReviewObject, SecuredAccountObject } from "../../core/api/schema.ts";
import { createdMs } from "../../core/api/snowflake.ts";
import type { OwnUser } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { secured } from "../../store/users/secured.ts";
import { dismissAlertsThrough, unseenAlertId } from "../../store/users/securityAlerts.ts";
import { proofIs, proofMethodId } from "../../store/users/waysIn.ts";
import { syncPasskeys } from "./passkeySignals.ts";
import { listSecurityEvents } from "./securityAlerts.ts";
import { rotateToken } from "./session.ts";

const PROOF_LIFETIME_S = 300;
/** An operator creates an account together with a link, which lasts a day. */
const NEW_ACCOUNT_MS = 24 * 3_600_000;
const FIRST_EVENTS = ["operator_action", "password_reset"];

/** End all other access. The passkey or provider that gave the proof stays. Without `newPassword`, it's the only way in. */
export async function secureAccount(password: string, newPassword: string): Promise<SecuredAccountObject> {
  const alertId = unseenAlertId();
  const body = { password, new_password: newPassword || undefined, keep_method_id: proofMethodId() };
  const result = await rotateToken((options) =>
    request<SecuredAccountObject>("POST", "/users/@me/security/secure", { ...options, body }),
  );
  proofIs(result.proof, PROOF_LIFETIME_S);
  if (alertId) dismissAlertsThrough(alertId);
  void syncPasskeys();
  return result;
}

export async function listAccess(): Promise<ReviewItem[]> {
  return (await request<ReviewObject>("GET", "/users/@me/security/review")).items;
}

export async function removeAccess({ type, id }: ReviewItem, password: string): Promise<void> {
  await request("POST", "/users/@me/security/review/remove", { body: { type, id, password } });
  if (type === "passkey") void syncPasskeys();
}

/** Return whether the reset that has just logged in was the first use of a new account. */
async function isFirstUse(): Promise<boolean> {
  const [user, { events }] = await Promise.all([request<OwnUser>("GET", "/users/@me"), listSecurityEvents(20)]);
  const isUnused = events.every((event) => event.current || FIRST_EVENTS.includes(event.type));
  return isUnused && serverNow() - createdMs(user.id) < NEW_ACCOUNT_MS;
}

/** Return whether a password reset should lead to the review. The new password then confirms removals, like a proof. */
export async function prepareReview(newPassword: string): Promise<boolean> {
  try {
    if (!secured() && (!(await listAccess()).length || (await isFirstUse()))) return false;
  } catch {
    // The review can load its list again, and a skipped one might leave an intruder in.
  }
  proofIs(newPassword, PROOF_LIFETIME_S);
  return true;
}

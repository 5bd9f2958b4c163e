// Which events of the security history a browser has caused itself, and which ones it announces.
import type { SecurityEventObject } from "../api/schema.ts";

/** A request of this browser that may have caused events of these types. `at` is the server's time. */
export interface OwnChange {
  types: string[];
  at: number;
}

/** How far an event can be from its request, with a slow link and an imprecise clock. */
const MAX_DISTANCE_MS = 2 * 60_000;

/** The requests that cause alerts. */
const CAUSES: [request: RegExp, types: string[]][] = [
  [/^PATCH \/users\/@me$/, ["email_changed", "email_removed", "username_changed"]],
  [/^POST \/auth\/login-code\/approve$/, ["login"]],
  [/^POST .*\/mfa\/totp\/disable$/, ["second_factor_disabled"]],
  [/^POST .*\/mfa\/codes-verification$/, ["backup_codes_created"]],
  [/^POST .*\/webauthn\/credentials$/, ["passkey_added"]],
  [/^POST .*\/sso\/identities$/, ["identity_added"]],
  [/^POST .*\/recovery-key$/, ["recovery_key_created"]],
  [/^POST .*\/security\/review\/remove$/, ["email_removed", "second_factor_disabled"]],
  [/^POST \/oauth2\/authorize\b/, ["app_authorized", "bot_added"]],
  [/^POST \/applications\/\d+\/bot\/reset$/, ["bot_token_reset"]],
  [/^POST \/applications\/\d+\/reset$/, ["app_secret_reset"]],
  [/^PATCH \/applications\/\d+$/, ["app_changed", "app_url_added"]],
  [/^PATCH \/guilds\/\d+$/, ["guild_transferred"]],
  [/^POST \/guilds\/\d+\/delete$/, ["guild_deleted"]],
  [/^POST \/console\/calls\/create_reset_link$/, ["operator_action"]],
];

/** Return the types of the alerts that a change may cause. */
export function eventTypesOf(method: string, path: string): string[] | undefined {
  return CAUSES.find(([request]) => request.test(`${method} ${path}`))?.[1];
}

/** Return whether this browser caused an event. `current` alone is no proof, because it also covers a stolen copy of the token. */
export function isOwnEvent(event: SecurityEventObject, changes: OwnChange[]): boolean {
  if (!event.current && !event.approved) return false;
  // A session has only one login, which came before any copy.
  if (event.type === "login" && event.current) return true;
  const at = Date.parse(event.created_at);
  return changes.some((change) => change.types.includes(event.type) && Math.abs(at - change.at) < MAX_DISTANCE_MS);
}

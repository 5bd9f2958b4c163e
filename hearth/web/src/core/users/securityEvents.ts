// Which events of the security history a browser has caused itself, and which ones it announces.
import type { SecurityEventObject } from "../api/schema.ts";

/** A request of this browser that may have caused events of these types. `at` is the server's time. */
export interface OwnChange {
  types: string[];
  at: number;
  /** The time of its event, once that is known. A thief who repeats the request right away must still raise an alert. */
  eventAt?: number;
}

/** How far an event can be from its request, with a slow link and an imprecise clock. */
const MAX_DISTANCE_MS = 2 * 60_000;
/** How far apart the events of one request can be. */
const MAX_SPREAD_MS = 1000;

/** The requests that cause alerts. Some do so only with a field, so that an everyday edit hides nothing. */
const CAUSES: [request: RegExp, types: string[], field?: string][] = [
  [/^PATCH \/users\/@me$/, ["email_changed", "email_removed"], "email"],
  [/^PATCH \/users\/@me$/, ["username_changed"], "username"],
  [/^POST \/auth\/login-code\/approve$/, ["login"]],
  [/^POST .*\/mfa\/totp\/disable$/, ["second_factor_disabled"]],
  [/^POST .*\/mfa\/codes-verification$/, ["backup_codes_created"]],
  [/^POST .*\/webauthn\/credentials$/, ["passkey_added"]],
  [/^POST .*\/sso\/identities$/, ["identity_added"]],
  [/^POST .*\/recovery-key$/, ["recovery_key_created"]],
  [/^POST .*\/dm-keys$/, ["dm_key_created", "dm_key_replaced"]],
  [/^POST .*\/security\/review\/remove$/, ["email_removed", "second_factor_disabled"]],
  [/^POST \/oauth2\/authorize\b/, ["app_authorized", "bot_added"]],
  [/^POST \/applications\/\d+\/bot\/reset$/, ["bot_token_reset"]],
  [/^POST \/applications\/\d+\/reset$/, ["app_secret_reset"]],
  [/^PATCH \/applications\/\d+$/, ["app_changed"], "interactions_endpoint_url"],
  [/^PATCH \/applications\/\d+$/, ["app_url_added"], "redirect_uris"],
  [/^PATCH \/guilds\/\d+$/, ["guild_transferred"], "owner_id"],
  [/^POST \/guilds\/\d+\/delete$/, ["guild_deleted"]],
  [/^POST \/console\/calls\/create_reset_link$/, ["operator_action"]],
];

/** Return the types of the alerts that a change may cause. */
export function eventTypesOf(method: string, path: string, body: unknown): string[] {
  const has = (field: string) => (body as Record<string, unknown> | null | undefined)?.[field] !== undefined;
  const causes = CAUSES.filter(([request, , field]) => request.test(`${method} ${path}`) && (!field || has(field)));
  return causes.flatMap(([, types]) => types);
}

function explains(change: OwnChange, type: string, at: number): boolean {
  if (!change.types.includes(type)) return false;
  if (change.eventAt !== undefined) return Math.abs(at - change.eventAt) < MAX_SPREAD_MS;
  return Math.abs(at - change.at) < MAX_DISTANCE_MS;
}

/**
 * Return whether this browser caused an event, and note that in the change that explains it.
 * `current` alone is no proof, because it also covers a stolen copy of the token.
 */
export function claimEvent(event: SecurityEventObject, changes: OwnChange[]): boolean {
  if (!event.current && !event.approved) return false;
  // A session has only one login, which came before any copy.
  if (event.type === "login" && event.current) return true;
  const at = Date.parse(event.created_at);
  const cause = changes.find((change) => explains(change, event.type, at));
  if (!cause) return false;
  cause.eventAt ??= at;
  return true;
}

// Reads the audit log of a guild.
import { request } from "../../api/client.ts";
import type { AuditEntry, Id, User } from "../../core/api/types.ts";
import type { Webhook } from "../../core/webhooks/webhooks.ts";
import { learn } from "../../store/users/users.ts";

/** Entries per request. */
export const AUDIT_PAGE = 50;

export interface AuditQuery {
  user_id?: Id;
  action_type?: string;
  /** Return only entries older than this one. */
  before?: Id;
}

/** Return a page of entries, the newest first, and store the users that they mention. */
export async function readAudit(guildId: Id, query: AuditQuery): Promise<AuditEntry[]> {
  const reply = await request<{ audit_log_entries: AuditEntry[]; users: User[]; webhooks: Webhook[] }>("GET", `/guilds/${guildId}/audit-logs`, {
    query: { limit: AUDIT_PAGE, ...query },
  });
  for (const user of reply.users) learn(user);
  for (const { id, name, avatar } of reply.webhooks) learn({ id, username: name, global_name: null, avatar, bot: true });
  return reply.audit_log_entries;
}

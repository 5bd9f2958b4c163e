// Requests for retention rules.
import { request } from "../../../api/client.ts";
import type { Level, Limits, Preview, Rule } from "../../../core/moderation/retention/rules.ts";
import type { Id } from "../../../core/api/types.ts";
import { setChannelRules, setPendingDeletions, updateCounts } from "../../../store/moderation/retention/rules.ts";

export interface RetentionTarget {
  level: Level;
  load: () => Promise<{ rules: Rule[]; pending_at?: string }>;
  preview: (limits: Limits) => Promise<Preview>;
  save: (limits: Limits) => Promise<unknown>;
}

export function retentionOf(level: "guild" | "channel", id: Id): RetentionTarget {
  const path = `/${level}s/${id}/retention`;
  // The server rejects fields that don't apply at a level.
  const toBody = (limits: Limits) => ({ ...limits, include_dms: undefined, audit_log_days: level === "guild" ? limits.audit_log_days : undefined });
  return {
    level,
    load: () => request("GET", path),
    preview: (limits) => request("POST", `${path}/preview`, { body: toBody(limits) }),
    save: (limits) => request("PUT", path, { body: toBody(limits) }),
  };
}

/** Refresh a channel's rules. After a failure, the last known ones stay. */
export async function loadChannelRules(id: Id, guildId?: Id | null): Promise<void> {
  const found = await retentionOf("channel", id).load().catch(() => undefined);
  if (!found) return;
  setChannelRules(id, found.rules);
  if (guildId) await loadPending(guildId, found.pending_at);
}

/** Counting reads a community's history, so switching channels reuses the last result. */
const RECOUNT_MS = 600_000;
let counted = "";

async function loadPending(guildId: Id, at: string | undefined): Promise<void> {
  const key = at ? [guildId, updateCounts[guildId], Math.floor(performance.now() / RECOUNT_MS)].join() : "";
  if (at && key === counted) return;
  counted = key;
  try {
    const pending = at ? { ...(await request<Preview>("GET", `/guilds/${guildId}/retention/pending`)), at } : undefined;
    if (key === counted) setPendingDeletions(guildId, pending);
  } catch {
    counted = "";
  }
}

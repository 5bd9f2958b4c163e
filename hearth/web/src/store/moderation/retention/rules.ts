// The retention rules of the channels that have been opened.
import { createSignal } from "solid-js";
import { createStore } from "solid-js/store";
import type { Preview, Rule } from "../../../core/moderation/retention/rules.ts";
import type { Id } from "../../../core/api/types.ts";
import type { Reducers } from "../../events.ts";

export const [channelRules, setChannelRules] = createStore<Record<Id, Rule[]>>({});
/** The content that a community loses when its grace periods end. Only administrators learn this. */
export type Pending = Preview & { at: string };
export const [pendingDeletions, setPendingDeletions] = createStore<Record<Id, Pending | undefined>>({});
/** Counts this user's edits, after which the open channel reloads its rules. */
export const [ruleEdits, setRuleEdits] = createSignal(0);

/** Counts the updates of each community and channel, any of which may be a changed rule. */
export const [updateCounts, setUpdateCounts] = createStore<Record<Id, number | undefined>>({});

const countUpdate = (d: { id: Id }) => setUpdateCounts(d.id, (count) => (count ?? 0) + 1);

/** Audit entries that can start or end a grace period: edits, restores, pins and unpins. */
const AUDIT_TYPES = new Set([10, 11, 12, 24, 74, 75, 110, 111]);

export const reducers: Reducers = {
  GUILD_UPDATE: countUpdate,
  CHANNEL_UPDATE: countUpdate,
  GUILD_AUDIT_LOG_ENTRY_CREATE: (d: { guild_id: Id; action_type: number }) => {
    if (AUDIT_TYPES.has(d.action_type)) countUpdate({ id: d.guild_id });
  },
};

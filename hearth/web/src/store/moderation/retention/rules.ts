// The retention rules of the channels that have been opened.
import { createSignal } from "solid-js";
import { createStore } from "solid-js/store";
import type { Rule } from "../../../core/moderation/retention/rules.ts";
import type { Id } from "../../../core/api/types.ts";
import type { Reducers } from "../../events.ts";

export const [channelRules, setChannelRules] = createStore<Record<Id, Rule[]>>({});
/** Counts this user's edits, after which the open channel reloads its rules. */
export const [ruleEdits, setRuleEdits] = createSignal(0);

/** Counts the updates of each community and channel, any of which may be a changed rule. */
export const [updateCounts, setUpdateCounts] = createStore<Record<Id, number | undefined>>({});

const countUpdate = (d: { id: Id }) => setUpdateCounts(d.id, (count) => (count ?? 0) + 1);

export const reducers: Reducers = { GUILD_UPDATE: countUpdate, CHANNEL_UPDATE: countUpdate };

// Automod rules as the API has them and as the editor holds them, and the facts of an alert.
import type { Id, Message, User } from "../api/types.ts";
import { joinList, splitList } from "../text/lists.ts";

export const Trigger = { KEYWORD: 1, SPAM: 3, PRESET: 4, MENTIONS: 5, PROFILE: 6 } as const;
export type Trigger = (typeof Trigger)[keyof typeof Trigger];

export const Act = { BLOCK: 1, ALERT: 2, TIMEOUT: 3, HOLD: 4 } as const;

export interface Action {
  type: number;
  metadata?: { custom_message?: string; channel_id?: Id; duration_seconds?: number };
}

export interface RuleForm {
  name: string;
  event_type: number;
  trigger_type: Trigger;
  trigger_metadata: {
    keyword_filter?: string[];
    regex_patterns?: string[];
    allow_list?: string[];
    presets?: number[];
    mention_total_limit?: number;
    mention_raid_protection_enabled?: boolean;
  };
  actions: Action[];
  enabled: boolean;
  exempt_roles: Id[];
  exempt_channels: Id[];
}

export interface Rule extends RuleForm {
  id: Id;
}

export interface Catch {
  user: User;
  channel_id: Id | null;
  message_id: Id | null;
  content: string;
  matched_keyword: string | null;
  matched_content: string | null;
  folded: boolean;
  signs: string[];
}

export interface DryRun {
  checked: number;
  caught: number;
  catches: Catch[];
}

/** A rule in the editor. Its lists are the texts of their fields. */
export interface RuleDraft {
  saved: RuleForm & { id?: Id };
  name: string;
  keywords: string;
  patterns: string;
  allowed: string;
  presets: number[];
  limit: string;
  raids: boolean;
  blocks: boolean;
  explanation: string;
  alertChannel: Id;
  timeout: number;
  roles: Id[];
  channels: Id[];
}

/** Return how many rules with this trigger a community can have. */
export const mostRules = (trigger: Trigger): number => (trigger === Trigger.KEYWORD ? 6 : 1);

const blocking = (trigger: Trigger) => (trigger === Trigger.PROFILE ? Act.HOLD : Act.BLOCK);

/** Return a rule that blocks, with settings to begin with. */
export function newRule(trigger: Trigger, name: string): RuleForm {
  return {
    name,
    event_type: trigger === Trigger.PROFILE ? 2 : 1,
    trigger_type: trigger,
    trigger_metadata: { presets: [3], mention_total_limit: 10, mention_raid_protection_enabled: true },
    actions: [{ type: blocking(trigger) }],
    enabled: true,
    exempt_roles: [],
    exempt_channels: [],
  };
}

export function draftFrom(rule: RuleDraft["saved"]): RuleDraft {
  const given = rule.trigger_metadata;
  const setting = (type: number) => rule.actions.find((one) => one.type === type)?.metadata;
  return {
    saved: rule,
    name: rule.name,
    keywords: joinList(given.keyword_filter ?? [], "\n"),
    patterns: (given.regex_patterns ?? []).join("\n"),
    allowed: joinList(given.allow_list ?? [], "\n"),
    presets: given.presets ?? [],
    limit: String(given.mention_total_limit ?? 50),
    raids: given.mention_raid_protection_enabled ?? false,
    blocks: rule.actions.some((one) => one.type === blocking(rule.trigger_type)),
    explanation: setting(Act.BLOCK)?.custom_message ?? "",
    alertChannel: setting(Act.ALERT)?.channel_id ?? "",
    timeout: setting(Act.TIMEOUT)?.duration_seconds ?? 0,
    roles: rule.exempt_roles,
    channels: rule.exempt_channels,
  };
}

/** Return the request for a draft. Bots can give a rule further alerts, which stay. */
export function formOf(draft: RuleDraft): RuleForm {
  const { trigger_type, event_type, enabled, actions } = draft.saved;
  const further = actions.filter((one) => one.type === Act.ALERT).slice(1);
  return {
    name: draft.name.trim(),
    event_type,
    trigger_type,
    enabled,
    trigger_metadata: {
      keyword_filter: splitList(draft.keywords),
      regex_patterns: draft.patterns.split("\n").filter((line) => line.trim()),
      allow_list: splitList(draft.allowed),
      presets: draft.presets,
      mention_total_limit: Number(draft.limit),
      mention_raid_protection_enabled: draft.raids,
    },
    actions: [
      ...(draft.blocks ? [{ type: blocking(trigger_type), metadata: { custom_message: draft.explanation } }] : []),
      ...(draft.alertChannel ? [{ type: Act.ALERT, metadata: { channel_id: draft.alertChannel } }] : []),
      ...further.filter((one) => draft.alertChannel && one.metadata?.channel_id !== draft.alertChannel),
      ...(draft.timeout ? [{ type: Act.TIMEOUT, metadata: { duration_seconds: draft.timeout } }] : []),
    ],
    exempt_roles: draft.roles,
    exempt_channels: draft.channels,
  };
}

/** Return the settings that decide what a rule catches. A dry run holds as long as they stay. */
export const reachOf = (form: RuleForm): string => JSON.stringify([form.trigger_metadata, form.exempt_roles, form.exempt_channels]);

/** Characters that are shown on both sides of a match in a long text. */
const AROUND = 160;

/** Return a text in three parts: before the match, the match as a word if there is one, and after it. */
export function marked(text: string, match: string | null | undefined): [string, string, string] {
  if (!match) return [text.length > 4 * AROUND ? `${text.slice(0, 4 * AROUND)}…` : text, "", ""];
  const places: number[] = [];
  for (let at = text.indexOf(match); at >= 0; at = text.indexOf(match, at + 1)) places.push(at);
  const at = places.find((one) => !/[\p{L}\p{N}]/u.test((text[one - 1] ?? "") + (text[one + match.length] ?? ""))) ?? places[0];
  if (at === undefined) return marked(text, null);
  const [before, after] = [text.slice(0, at), text.slice(at + match.length)];
  return [before.length > AROUND ? `…${before.slice(-AROUND)}` : before, match, after.length > AROUND ? `${after.slice(0, AROUND)}…` : after];
}

/** Return the fields of an alert by name, with the caught `text` if the alert may show it. */
export function alertFacts(message: Message): Record<string, string | undefined> {
  const embed = message.embeds[0];
  return { ...Object.fromEntries((embed?.fields ?? []).map((one) => [one.name, one.value])), text: embed?.description };
}

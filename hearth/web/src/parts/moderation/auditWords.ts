// Entries of the audit log in words: what was done, and each change with its old and new value.
import { allChannels, type Limit, TargetType } from "../../core/bots/commands.ts";
import { names } from "../../core/guilds/permissions.ts";
import type { EmojiChoice } from "../../core/threads/threads.ts";
import { clockTime, longDate } from "../../core/time/time.ts";
import type { AuditChange, AuditEntry, Id } from "../../core/api/types.ts";
import { audit as text } from "../../i18n/audit.ts";
import { channelSettings } from "../../i18n/channelSettings.ts";
import { forums } from "../../i18n/forums.ts";
import { channelName, channels, signedName } from "../../store/guilds/channels.ts";
import { guilds, nameIn, roles } from "../../store/guilds/guilds.ts";
import { plannedIn } from "../../store/community/planned.ts";
import { users } from "../../store/users/users.ts";
import { span } from "../shell/durations.ts";
import { wordsOf } from "../guilds/roles/permissionWords.ts";

/** The actions that the log can be filtered by, in the order of the menu. */
const ORDER = [1, 10, 11, 12, 13, 14, 15, 110, 111, 112, 20, 21, 22, 23, 24, 25, 28, 80, 81, 82, 30, 31, 32, 40, 41, 42, 50, 51, 52, 60, 61, 62, 90, 91, 92, 100, 101, 102, 72, 73, 74, 75, 140, 141, 142, 143, 144, 145, 146, 121] as const;
export const ACTIONS: [value: string, text: string][] = ORDER.map((type) => [String(type), text.kinds[type]]);

/** Values that say nothing about something that was created or deleted. */
const NOTHING = new Set<string>([text.no, text.noColour, text.off, text.unlimited]);
/** Whole settings for newcomers, and changes that the sentence says already. */
const WHOLE =
  /^(member_verification|welcome_(screen|message)|prompts|default_channel_ids|new_member_actions|resource_channels|target_user_ids|in_raid_queue|guest_channel_id|application_status)$/;
const SILENT = new Set(["type", "uses", "inviter_id", "flags", "code", "id", "format_type", "entity_type", "privacy_level", "token_replaced", "feed", "application_id", "flagged", "note_id", "restored", "event_type", "trigger_type", "report", "appeal", "imported_author", "banned_author", "proof", "personal_link", "imported_messages", "role_menu", "page", "export"]);


/** Return who made an entry that has no user. The server's `sso_groups.py` writes these reasons. */
export const systemActorOf = (entry: Pick<AuditEntry, "reason">): string => (/^(A|No) single sign-on group /.test(entry.reason ?? "") ? text.sso : text.operator);

function value(entry: AuditEntry, key: string, pick: "old_value" | "new_value"): unknown {
  return entry.changes?.find((one) => one.key === key)?.[pick];
}

/** Return the name that the entry itself gives its target. */
function target(entry: AuditEntry): string {
  const name = value(entry, "name", "old_value") ?? value(entry, "name", "new_value");
  return typeof name === "string" ? name : text.deleted;
}

const channelOf = (id: Id | null | undefined, otherwise: string = text.deletedChannel): string =>
  id && channels[id] ? signedName(channels[id]) : otherwise;

const threadOf = (entry: AuditEntry): string => channels[entry.target_id ?? ""]?.name ?? target(entry);

/** Return the ID that may be of a thread, if the sentence of an entry needs its name. */
export const threadIn = (entry: AuditEntry): Id | null | undefined => ([73, 111].includes(entry.action_type) ? entry.target_id : entry.options?.channel_id);

type Deeds = typeof text.deeds;

/** Return a sentence for an entry. `by` is the name of the person who did it, as text or as an element. `person` makes such a name of its target. */
export function deedOf<By extends Parameters<Deeds["community"]>[0]["by"]>(entry: AuditEntry, guildId: Id, by: By, person?: (id: Id) => By) {
  const { target_id: id, options = {} } = entry;
  const deeds = text.deeds;
  const name = id ? (person?.(id) ?? nameIn(guildId, id)) : text.deleted;
  const role = (id && roles[guildId]?.[id]?.name) || target(entry);
  const rules = { by, channel: channelOf(id), target: options.type === "1" ? nameIn(guildId, options.id ?? "") : `@${options.role_name ?? "everyone"}`.replace(/^@@/, "@") };
  const code = String(value(entry, "code", "old_value") ?? value(entry, "code", "new_value") ?? "");
  const where = channelOf(options.channel_id);
  if (entry.changes?.[0]?.key === "moved_messages") return deeds.messagesMoved({ by, channel: channelOf(id) });
  if (entry.changes?.[0]?.key === "restored_messages") return deeds.restored({ by });
  if (entry.changes?.[0]?.key === "restored_members") return deeds.returnedMany({ by });
  if (entry.changes?.[0]?.key === "restored") {
    if (entry.action_type === 10) return deeds.channelRestored({ by, channel: channelOf(id, `#${target(entry)}`) });
    if (entry.action_type === 110) return deeds.threadRestored({ by, name: threadOf(entry) });
    return entry.action_type === 30 ? deeds.roleRestored({ by, name: role }) : deeds.returned({ by, name });
  }
  const event = plannedIn(guildId).find((one) => one.id === id)?.name ?? target(entry);
  switch (entry.action_type) {
    case 167:
      return deeds.onboarding({ by });
    case 191:
      return deeds.guide({ by });
    case 1:
      if (value(entry, "export", "new_value")) return deeds.exported({ by });
      if (entry.changes?.[0]?.key === "role_menu") return deeds.roleMenu[entry.changes[0].new_value as keyof Deeds["roleMenu"]]({ by, channel: where });
      if (entry.changes?.[0]?.key === "page") return deeds.pageEditors({ by, channel: where });
      if (value(entry, "member_verification", "new_value")) return deeds.rules({ by });
      if (value(entry, "welcome_screen", "new_value")) return deeds.welcome({ by });
      return deeds.community({ by });
    case 10:
      return deeds.channelCreated({ by, channel: channelOf(id, `#${target(entry)}`) });
    case 11:
      return deeds.channelChanged({ by, channel: channelOf(id, `#${target(entry)}`) });
    case 12:
      return deeds.channelDeleted({ by, channel: `#${target(entry)}` });
    case 13:
      return deeds.rulesAdded(rules);
    case 14:
      return deeds.rulesChanged(rules);
    case 15:
      return deeds.rulesRemoved(rules);
    case 110:
      return deeds.threadCreated({ by, name: threadOf(entry) });
    case 111:
      return deeds.threadChanged({ by, name: threadOf(entry) });
    case 112:
      return deeds.threadDeleted({ by, name: threadOf(entry) });
    case 20:
      return deeds.kicked({ by, name });
    case 21:
      return deeds.pruned({ by, count: Number(options.members_removed ?? 0) });
    case 22:
      return Number(options.delete_message_seconds) ? deeds.bannedAnd({ by, name, time: span(Number(options.delete_message_seconds)) }) : deeds.banned({ by, name });
    case 23:
      return deeds.unbanned({ by, name });
    case 24:
      for (const key of ["report", "appeal"] as const) if (value(entry, key, "new_value")) return text.automod[key]({ by, name });
      if (entry.changes?.[0]?.key === "imported_author") return (value(entry, "imported_author", "new_value") ? deeds.claimed : deeds.released)({ by, name });
      if (entry.changes?.[0]?.key === "banned_author") return deeds.bannedAuthor({ by, name });
      if (entry.changes?.[0]?.key === "personal_link") return deeds.personalLink({ by, name });
      if (entry.changes?.[0]?.key === "imported_messages") return deeds.erased({ by });
      if (entry.changes?.[0]?.key === "flagged") return (value(entry, "flagged", "new_value") ? deeds.flagged : deeds.unflagged)({ by, name });
      if (entry.changes?.[0]?.key === "note_id") return (value(entry, "note_id", "new_value") ? deeds.noted : deeds.noteDeleted)({ by, name });
      if (value(entry, "guest_channel_id", "new_value")) return deeds.guestAdmitted({ by, name });
      if (value(entry, "in_raid_queue", "old_value")) return deeds.admitted({ by, name });
      if (value(entry, "application_status", "new_value")) return (value(entry, "application_status", "new_value") === "APPROVED" ? deeds.approved : deeds.rejected)({ by, name });
      if (value(entry, "communication_disabled_until", "new_value")) return deeds.timedOut({ by, name });
      if (entry.changes?.length === 1 && entry.changes[0]?.key === "nick") return deeds.renamed({ by, name });
      return value(entry, "communication_disabled_until", "old_value") ? deeds.timeoutEnded({ by, name }) : deeds.memberChanged({ by, name });
    case 25:
      return deeds.rolesChanged({ by, name });
    case 28:
      return deeds.botAdded({ by, name });
    case 80:
      return deeds.applicationAdded({ by, name: target(entry) });
    case 81:
      return deeds.applicationChanged({ by, name: target(entry) });
    case 82:
      return deeds.applicationRemoved({ by, name: target(entry) });
    case 30:
      return deeds.roleCreated({ by, name: role });
    case 31:
      return deeds.roleChanged({ by, name: role });
    case 32:
      return deeds.roleDeleted({ by, name: role });
    case 40:
      return deeds.inviteCreated({ by, code });
    case 41:
      return deeds.inviteChanged({ by, code });
    case 42:
      return deeds.inviteRevoked({ by, code });
    case 50:
      return (value(entry, "feed", "new_value") ? deeds.feedCreated : deeds.webhookCreated)({ by, name: target(entry) });
    case 51:
      return (value(entry, "token_replaced", "new_value") ? deeds.webhookReplaced : deeds.webhookChanged)({ by, name: users[id ?? ""]?.username ?? target(entry) });
    case 52:
      return (value(entry, "feed", "old_value") ? deeds.feedDeleted : deeds.webhookDeleted)({ by, name: target(entry) });
    case 60:
      return deeds.emojiCreated({ by, name: target(entry) });
    case 61:
      return deeds.emojiChanged({ by });
    case 62:
      return deeds.emojiDeleted({ by, name: target(entry) });
    case 130:
      return deeds.soundCreated({ by, name: target(entry) });
    case 131:
      return deeds.soundChanged({ by, name: guilds[guildId]?.sounds.find((one) => one.sound_id === id)?.name ?? target(entry) });
    case 132:
      return deeds.soundDeleted({ by, name: target(entry) });
    case 90:
      return deeds.stickerCreated({ by, name: target(entry) });
    case 91:
      return deeds.stickerChanged({ by, name: guilds[guildId]?.stickers.find((one) => one.id === id)?.name ?? target(entry) });
    case 92:
      return deeds.stickerDeleted({ by, name: target(entry) });
    case 100:
      return deeds.eventCreated({ by, name: event });
    case 101:
      return deeds.eventChanged({ by, name: event });
    case 102:
      return deeds.eventDeleted({ by, name: event });
    case 200:
    case 201:
    case 202:
      return deeds.dateChanged({ by, name: event });
    case 72:
      return deeds.messageDeleted({ by, name, channel: where });
    case 73:
      return deeds.messagesDeleted({ by, count: Number(options.count ?? 2), channel: channelOf(id) });
    case 74:
      return deeds.pinned({ by, name, channel: where });
    case 75:
      return deeds.unpinned({ by, name, channel: where });
    case 141:
      return text.automod[141]({ by });
    case 140:
    case 142:
    case 143:
    case 144:
    case 145:
    case 146:
      return text.automod[entry.action_type]({ by, rule: options.auto_moderation_rule_name ?? target(entry) });
    case 121:
      return deeds.commandsLimited({ by, name: nameIn(guildId, options.application_id ?? "") });
    default:
      return deeds.unknown({ by, type: String(entry.action_type) });
  }
}

export interface Line {
  what: string;
  was?: string;
  is?: string;
}

/** Return the changes of an entry that a person understands, one per line. */
export function linesOf(entry: AuditEntry, guildId: Id): Line[] {
  return (entry.changes ?? []).flatMap(settingsOf).flatMap((change) => {
    if (SILENT.has(change.key)) return [];
    if (WHOLE.test(change.key)) return [];
    if (change.key === "role_ids") return [{ what: text.fields.role_ids, is: ((change.new_value ?? change.old_value) as Id[]).map((id) => roles[guildId]?.[id]?.name ?? text.deleted).join(", ") }];
    if (entry.action_type === 121) return [limitLine(change, guildId)];
    if (["permissions", "allow", "deny"].includes(change.key)) return bits(change);
    const [was, is] = [shown(change.key, change.old_value, guildId), shown(change.key, change.new_value, guildId)];
    if (was === is) return [];
    // For something created or deleted, the sentence has the name, and empty fields say nothing.
    const both = change.old_value !== undefined && change.new_value !== undefined;
    if (!both && (change.key === "name" || change.key === "position" || NOTHING.has(was ?? is ?? ""))) return [];
    return [{ what: (text.fields as Record<string, string>)[change.key] ?? change.key.replace(/_/g, " "), was, is }];
  });
}

/** Return a change itself, or for the trigger of an automod rule one change for each setting. */
function settingsOf(change: AuditChange): AuditChange[] {
  if (change.key !== "trigger_metadata") return [change];
  const [was = {}, is = {}] = [change.old_value, change.new_value] as (Record<string, unknown> | undefined)[];
  return Object.keys({ ...was, ...is }).map((key) => ({ key, old_value: was[key], new_value: is[key] }));
}

/** Return one entry of a list in an automod rule, or the name of an object. */
function listed(key: string, one: unknown, guildId: Id): string {
  if (key === "actions") return text.automodActions[(one as { type: 1 }).type];
  if (key === "presets") return text.automodPresets[one as 1];
  if (key === "exempt_roles") return roles[guildId]?.[one as Id]?.name ?? text.deleted;
  if (key === "exempt_channels") return channelOf(one as Id);
  return typeof one === "string" ? one : ((one as { name?: string }).name ?? "");
}

/** Return the change of a command's limit for one role, member or channel. */
function limitLine({ key, old_value, new_value }: AuditChange, guildId: Id): Line {
  const [was, is] = [old_value, new_value] as (Limit | undefined)[];
  const type = (was ?? is)?.type;
  const role = `@${roles[guildId]?.[key]?.name.replace(/^@/, "") ?? text.deleted}`;
  const what = type === TargetType.USER ? nameIn(guildId, key) : type === TargetType.ROLE ? role : key === allChannels(guildId) ? text.allChannels : channelOf(key);
  const said = (limit?: Limit) => limit && (limit.permission ? text.commandAllowed : text.commandDenied);
  return { what, was: said(was), is: said(is) };
}

/** Return the permissions that were added and removed. */
function bits(change: AuditChange): Line[] {
  const [was, is] = [BigInt(String(change.old_value ?? 0)), BigInt(String(change.new_value ?? 0))];
  const said = (some: bigint) => names(some).map(wordsOf).join(", ");
  const [gone, come] = [said(was & ~is), said(is & ~was)];
  const [added, removed] =
    change.key === "permissions" ? [text.gained, text.lost] : change.key === "allow" ? [text.allowAdded, text.allowRemoved] : [text.denyAdded, text.denyRemoved];
  return [...(come ? [{ what: added, is: come }] : []), ...(gone ? [{ what: removed, was: gone }] : [])];
}

const FORUM_CHOICES: Record<string, Record<string, string>> = {
  default_sort_order: { 0: forums.byActivity, 1: forums.byCreation },
  default_forum_layout: { 1: forums.list, 2: forums.gallery },
  default_tag_setting: { match_some: forums.someTags, match_all: forums.allTags },
};

const tagName = (id: Id): string => Object.values(channels).flatMap((one) => one.available_tags ?? []).find((tag) => tag.id === id)?.name ?? text.deleted;

const emojiName = ({ emoji_id, emoji_name }: EmojiChoice, guildId: Id): string =>
  emoji_name ?? guilds[guildId]?.emojis.find((one) => one.id === emoji_id)?.name ?? text.deleted;

function shown(key: string, given: unknown, guildId: Id): string | undefined {
  if (given === undefined || given === null || given === "") return undefined;
  if (typeof given === "boolean") return given ? text.yes : text.no;
  if (key === "applied_tags") return (given as Id[]).map(tagName).join(", ") || undefined;
  if (key === "default_reaction_emoji") return emojiName(given as EmojiChoice, guildId);
  if (key.endsWith("auto_archive_duration")) return span(Number(given) * 60);
  const choices = FORUM_CHOICES[key];
  if (choices) return choices[String(given)];
  if (Array.isArray(given)) return given.map((one) => listed(key, one, guildId)).join(", ") || undefined;
  if (key === "color") return given === 0 ? text.noColour : `#${Number(given).toString(16).padStart(6, "0")}`;
  if (key.endsWith("rate_limit_per_user")) return given === 0 ? text.off : span(Number(given));
  if (key === "afk_timeout") return span(Number(given));
  if (key === "bitrate") return channelSettings.kbps({ count: Math.round(Number(given) / 1000) });
  if (key === "video_quality_mode") return given === 2 ? channelSettings.videoFull : channelSettings.videoAuto;
  if (key === "max_age") return given === 0 ? text.never : span(Number(given));
  if (key === "max_uses" || key === "user_limit") return given === 0 ? text.unlimited : String(given);
  if (key === "volume") return `${Math.round(Number(given) * 100)}%`;
  if (key === "feed_role_id") return roles[guildId]?.[given as Id]?.name ?? text.deleted;
  if (key === "feed_tag_id") return tagName(given as Id);
  if (key === "feed_user_id") return nameIn(guildId, given as Id);
  if (key === "emoji_id") return `:${guilds[guildId]?.emojis.find((one) => one.id === given)?.name ?? "?"}:`;
  if (key === "auto_role_id" || key === "contact_role_id") return roles[guildId]?.[String(given)]?.name ?? text.deleted;
  if (key === "owner_id" || key === "user_id" || key === "greeting_sender_id") return nameIn(guildId, String(given));
  if (key === "parent_id" || key.endsWith("channel_id")) {
    const channel = channels[String(given)];
    return channel ? channelName(channel) : text.deletedChannel;
  }
  if (key.endsWith("_hash") || key === "icon") return text.picture;
  if (key === "recurrence_rule") return text.repeats;
  if (key === "status" && typeof given === "number") return text.eventStatus[given as 1];
  if (key.endsWith("_until") || key.startsWith("scheduled_")) {
    const at = Date.parse(String(given));
    return text.date({ day: longDate(at), time: clockTime(at) });
  }
  return typeof given === "object" ? JSON.stringify(given) : String(given);
}

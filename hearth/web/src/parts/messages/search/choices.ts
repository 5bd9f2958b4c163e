// Suggestions for search filters, and the filters that typed text means.
import { bestMatches } from "../../../core/messages/editor/completion.ts";
import { begunFilter, dayAt, dayIn, type Filter, type Kind, KINDS } from "../../../core/messages/search.ts";
import { isForum } from "../../../core/threads/threads.ts";
import { serverNow } from "../../../core/time/serverClock.ts";
import { longDate } from "../../../core/time/time.ts";
import { type Channel, type Id, isWebhook } from "../../../core/api/types.ts";
import { search } from "../../../i18n/search.ts";
import { channelName, channels, hasMessageAccess, isPrivate, isSuggestible, isVoice, isWritten, may } from "../../../store/guilds/channels.ts";
import { members, nameIn, rolesOf } from "../../../store/guilds/guilds.ts";
import { messages } from "../../../store/messages/messages.ts";
import { myId } from "../../../store/users/session.ts";
import { userName, users } from "../../../store/users/users.ts";

export interface Choice {
  label: string;
  note: string;
  userId?: Id;
  /** The filter that it adds; without one, the choice starts a filter of `kind`. */
  filter?: Filter;
  kind: Kind;
}

export const USER_KINDS = new Set<Kind>(["from", "mentions", "replyto"]);
const HAS = Object.entries(search.has);
const DAYS: [days: number, words: string][] = [
  [0, search.days.today],
  [1, search.days.yesterday],
  [7, search.days.week],
  [30, search.days.month],
  [365, search.days.year],
];

const DAY_MS = 86_400_000;

const midday = (day: string) => new Date(`${day}T12:00`).getTime();

/** Return the webhooks and imported authors that wrote the loaded messages of a guild. */
function othersIn(guildId: Id): Set<Id> {
  const theirs = Object.values(messages).filter((one) => (isWebhook(one.author) || one.author.imported) && channels[one.channel_id]?.guild_id === guildId);
  return new Set(theirs.map((one) => one.author.id));
}

/** Return the names of a guild's roles by their value in a mentions filter. */
function roleNames(guildId: Id | undefined): Map<string, string> {
  return new Map(rolesOf(guildId ?? "").map(({ id, name }) => (id === guildId ? ["everyone", "everyone"] : [`&${id}`, name])));
}

/** Return a filter as a person reads it, such as "from: bob". */
export function wordsOf(filter: Filter, guildId: Id | undefined): string {
  const { kind, value } = filter;
  const role = kind === "mentions" && roleNames(guildId).get(value);
  if (role) return `${kind}: @${role}`;
  if (USER_KINDS.has(kind)) return `${kind}: ${nameIn(guildId, value)}`;
  if (kind === "in") return `in: #${channels[value] ? channelName(channels[value]) : search.unknown}`;
  if (kind === "before" || kind === "after") return `${kind}: ${longDate(midday(value))}`;
  return `${kind}: ${value}`;
}

/** Return the filters that fit what a person typed into a channel's search. */
export function choicesFor(text: string, channel: Channel): Choice[] {
  const begun = begunFilter(text);
  if (begun) return values(begun.kind, begun.typed, channel);
  const word = (text.split(/\s/).at(-1) ?? "").toLowerCase();
  if (text && !word) return [];
  return KINDS.filter((kind) => kind.startsWith(word) && !(kind === "in" && isPrivate(channel))).map((kind) => ({
    kind,
    label: `${kind}:`,
    note: search.hints[kind],
  }));
}

/** Return the filter that typed text means, as if it was chosen from the suggestions; null if nothing fits. */
export function filterFor(kind: Kind, typed: string, channel: Channel): Filter | null {
  const people = USER_KINDS.has(kind);
  if (people && typed === "me") return { kind, value: myId() };
  const list = values(kind, people ? typed.replace(/^@/, "") : typed, channel);
  const exact = list.find((one) => [one.label, one.note].some((name) => name.toLowerCase() === typed));
  return (exact ?? list[0])?.filter ?? null;
}

function values(kind: Kind, typed: string, channel: Channel): Choice[] {
  const guildId = channel.guild_id;
  const made = (value: string, label: string, note: string, userId?: Id): Choice => ({ kind, label, note, userId, filter: { kind, value } });
  switch (kind) {
    case "authortype":
      return ["user", "bot", "webhook"].filter((value) => value.startsWith(typed)).map((value) => made(value, value, ""));
    case "site":
    case "filename":
    case "filetype":
      return typed ? [made(typed, typed, search.hints[kind])] : [];
    case "replyto":
    case "from":
    case "mentions": {
      const ids = guildId ? Object.keys(members[guildId] ?? {}) : [...(channel.recipient_ids ?? []), myId()];
      if (kind === "from" && guildId) ids.push(...othersIn(guildId));
      const found = bestMatches([...new Set(ids)], typed, (id) => [nameIn(guildId, id), userName(users[id]), users[id]?.username ?? ""]);
      const roles = kind === "mentions" && typed ? bestMatches([...roleNames(guildId)], typed.replace(/^@/, ""), ([, name]) => [name]) : [];
      return [...found.map((id) => made(id, nameIn(guildId, id), users[id]?.username ?? "", id)), ...roles.map(([value, name]) => made(value, `@${name}`, ""))];
    }
    case "in": {
      const all = Object.values(channels).filter((one) => one.guild_id === guildId && (isWritten(one) || isForum(one)) && isSuggestible(one) && hasMessageAccess(one) && may(one, "READ_MESSAGE_HISTORY"));
      const parent = (one: Channel) => (one.parent_id && channels[one.parent_id] ? channelName(channels[one.parent_id] as Channel) : "");
      return bestMatches(all, typed.replace(/^#/, ""), (one) => [channelName(one)], (one) => -Number(isVoice(one))).map((one) => made(one.id, `#${channelName(one)}`, parent(one)));
    }
    case "has":
      return HAS.filter(([value]) => value.startsWith(typed)).map(([value, note]) => made(value, value, note));
    case "pinned":
      return (["yes", "no"] as const).filter((value) => value.startsWith(typed)).map((value) => made(value, value, search.pinned[value]));
    case "before":
    case "after": {
      const day = dayIn(typed);
      if (day) return [made(day, longDate(midday(day)), day)];
      const now = serverNow();
      return DAYS.map(([days, words]) => [dayAt(now - days * DAY_MS), words] as const)
        .filter(([at, words]) => at.startsWith(typed) || words.startsWith(typed))
        .map(([at, words]) => made(at, longDate(midday(at)), words));
    }
  }
}

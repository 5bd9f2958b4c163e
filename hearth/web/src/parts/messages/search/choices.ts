// Suggestions for search filters, and the filters that typed text means. Without a channel, the search covers everything.
import { type FoundUsers, lookUpUsers } from "../../../actions/messages/searchUsers.ts";
import { bestMatches } from "../../../core/messages/editor/completion.ts";
import { type Filter, type Kind, KINDS, timeRange, withFilter } from "../../../core/messages/search.ts";
import { begunFilter, DATE_KINDS, filterPrefix, splitFilters } from "../../../core/messages/searchSyntax.ts";
import { fold } from "../../../core/text/words.ts";
import { isForum } from "../../../core/threads/threads.ts";
import { serverNow } from "../../../core/time/serverClock.ts";
import { fieldText, periodText } from "../../../core/time/fields.ts";
import { parsePeriod } from "../../../core/time/parse.ts";
import { relative } from "../../../core/time/time.ts";
import { type Channel, ChannelType, type Id } from "../../../core/api/types.ts";
import { normalUsername } from "../../../core/users/account.ts";
import { search } from "../../../i18n/search.ts";
import {
  channelName,
  channels,
  hasMessageAccess,
  isPrivate,
  isSuggestible,
  isVoice,
  isWritten,
  may,
} from "../../../store/guilds/channels.ts";
import { guilds, nameIn, rolesOf } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";
import { userName, users } from "../../../store/users/users.ts";
import { messages as messageTexts } from "../../../i18n/messages.ts";
import { isEncrypted } from "../../../store/e2ee/keys.ts";

export interface Choice {
  label: string;
  note: string;
  userId?: Id;
  /** The filter that it adds; without one, the choice starts a filter of `kind`. */
  filter?: Filter;
  kind: Kind;
}

export const USER_KINDS = new Set<Kind>(["from", "mentions", "replyto"]);
const TYPED_ID = /^(?:<[@#]!?)?(&?\d{15,19})>?$/;
const HAS = Object.entries(search.has);
/** Suggested days, and the English phrase that means the same. */
const DAYS: [phrase: string, words: string][] = [
  ["today", search.days.today],
  ["yesterday", search.days.yesterday],
  ["a week ago", search.days.week],
  ["a month ago", search.days.month],
  ["a year ago", search.days.year],
];
const PERIODS = ([[0, "day"], [-1, "day"], [0, "week"], [-1, "week"], [0, "month"], [-1, "month"], [0, "year"], [-1, "year"]] as const)
  .map(([offset, unit]) => relative.format(offset, unit))
  .map((words): [string, string] => [words, words]);

/** Other words for the values of `has:`, `authortype:` and `pinned:`. */
const SYNONYMS: Record<string, RegExp> = {
  image: /^(images|img|photos?|pictures?)$/,
  file: /^(files|attachments?)$/,
  link: /^(links|urls?)$/,
  sound: /^(sounds|audio)$/,
  forward: /^(forwards|forwarded|snapshot)$/,
  user: /^(users|human)$/,
  bot: /^(bots|apps?)$/,
  yes: /^(true|1|ja|si|sim|oui|tak|да|はい)$/,
  no: /^(false|0|nein|non|nao|nie|нет|いいえ)$/,
};

function meaning(typed: string): string {
  const word = fold(typed);
  return Object.keys(SYNONYMS).find((value) => SYNONYMS[value]?.test(word)) ?? word.replace(/(?<=...)s$/, "");
}

const VALUES: Record<string, string> = search.values;

/** Return whether typed text starts a value, in English or in the reader's language. */
const startsValue = (typed: string, value: string) => value.startsWith(meaning(typed)) || fold(VALUES[value] ?? "").startsWith(fold(typed));

const labelOf = (channel: Channel) => `${isPrivate(channel) ? "" : "#"}${channelName(channel)}`;

/** Return the filters that make sense in a channel's search. */
export const kindsFor = (channel: Channel | undefined): Kind[] => KINDS.filter((kind) => !(kind === "in" && channel && isPrivate(channel)));

/** Return the days that a date filter's text means. The words of a suggestion count too. */
function periodOf(typed: string): string | null {
  return parsePeriod(DAYS.find(([, words]) => fold(words) === fold(typed))?.[0] ?? typed, serverNow(), "past");
}

/** Return whether a text is the unique name of an account. Namesakes must not push it off the list. */
const isAccountName = (id: Id, typed: string) => !users[id]?.imported && users[id]?.username === normalUsername(typed);

/** Tell a user from others of the same name. Only an account's username is unique: not a webhook's or an imported author's. */
function identify(id: Id, among: Id[]): string {
  const describe = (userId: Id) => {
    const user = users[userId];
    return [user?.imported ? messageTexts.imported : user?.bot && messageTexts.app, user?.username].filter(Boolean).join(" · ");
  };
  return among.some((other) => other !== id && describe(other) === describe(id)) ? `${describe(id)} · …${id.slice(-4)}` : describe(id);
}

/** Return the names of a guild's roles, or of all guilds' roles, by their value in a mentions filter. */
function roleNames(guildId: Id | undefined): Map<string, string> {
  return new Map((guildId ? [guildId] : Object.keys(guilds)).flatMap((id) => rolesOf(id)).map(({ id, name }) => (guilds[id] ? ["everyone", "everyone"] : [`&${id}`, name])));
}

/** Return a filter as a person reads it, such as "from: bob". */
export function wordsOf(filter: Filter, guildId: Id | undefined): string {
  const { kind, value } = filter;
  const name = search.names[kind];
  const role = kind === "mentions" && roleNames(guildId).get(value);
  if (role) return `${name}: @${role}`;
  if (USER_KINDS.has(kind)) return `${name}: ${nameIn(guildId, value)}`;
  if (kind === "in") return `${name}: ${channels[value] ? labelOf(channels[value]) : search.unknown}`;
  if (DATE_KINDS.has(kind)) return `${name}: ${periodText(value)}`;
  return `${name}: ${["has", "authortype", "pinned"].includes(kind) ? VALUES[value] : value}`;
}

/** Return the filters that fit what a person typed into a channel's search. `found` has the users for it. */
export function choicesFor(text: string, channel: Channel | undefined, found?: FoundUsers): Choice[] {
  const begun = begunFilter(text);
  if (begun) return values(begun.kind, begun.typed, channel, found);
  const word = (text.split(/\s/).at(-1) ?? "").toLowerCase();
  if (text && !word) return [];
  return kindsFor(channel).filter((kind) => kind.startsWith(word) || fold(filterPrefix(kind)).startsWith(fold(word))).map((kind) => ({
    kind,
    label: filterPrefix(kind),
    note: search.hints[kind],
  }));
}

/** Return the filter that typed text means; null if nothing fits, or if several things fit equally. */
function filterFor(kind: Kind, typed: string, channel: Channel | undefined, found?: FoundUsers): Filter | null {
  if (!typed) return null;
  if (DATE_KINDS.has(kind)) {
    const value = periodOf(typed);
    return value ? { kind, value } : null;
  }
  const id = TYPED_ID.exec(typed)?.[1];
  if (
    id &&
    (kind === "mentions" ||
      (!id.startsWith("&") && (USER_KINDS.has(kind) || (kind === "in" && kindsFor(channel).includes(kind)))))
  )
    return { kind, value: id };
  const bare = (name: string) => fold(name).replace(/^[@#]/, "");
  if (USER_KINDS.has(kind) && bare(typed) === "me") return { kind, value: myId() };
  const list = values(kind, typed, channel, found);
  // A username is unique, so it comes before display names. A text channel comes before other channels of its name.
  const byUsername = list.filter((one) => one.userId && bare(users[one.userId]?.username ?? "") === bare(typed));
  const byLabel = list.filter((one) => bare(one.label) === bare(typed));
  const written = byLabel.filter((one) => kind === "in" && channels[one.filter?.value ?? ""]?.type === ChannelType.TEXT);
  // The only match of an incomplete lookup may not be the user who was meant.
  const partial = found?.isComplete === false ? [] : list;
  return [byUsername, byLabel, written, partial].find((matches) => matches.length === 1)?.[0]?.filter ?? null;
}

const split = (text: string) => splitFilters(text, (value) => periodOf(value) !== null);

/** Look up the names in a typed search, for `readSearch`. Return undefined if it has none. */
export function lookUpNames(text: string, channel: Channel | undefined): Promise<(FoundUsers | undefined)[]> | undefined {
  const lookups = split(text).typed.map(({ kind, value }) =>
    USER_KINDS.has(kind) && value && !TYPED_ID.test(value) ? lookUpUsers(kind, value, channel) : undefined,
  );
  return lookups.some(Boolean) ? Promise.all(lookups.map(async (lookup) => lookup)) : undefined;
}

/** Return the words and filters of a typed search, or a question about the first part that isn't clear. */
export function readSearch(
  text: string,
  filters: Filter[],
  channel: Channel | undefined,
  names: (FoundUsers | undefined)[] = [],
): { text: string; filters: Filter[] } | { question: string } {
  const { words, typed, unclear } = split(text);
  const ask = (question: string) => ({ question: `${question} ${search.quote}` });
  if (unclear?.negated) return ask(search.negated);
  if (unclear) return ask(unclear.meant ? search.misspelled({ name: unclear.name, filter: filterPrefix(unclear.meant) }) : search.noFilter({ name: unclear.name }));
  let all = filters;
  for (const [at, { kind, value }] of typed.entries()) {
    const found = names[at];
    const filter = filterFor(kind, value, channel, found);
    const name = filterPrefix(kind) + value;
    if (filter) all = withFilter(all, filter);
    else if (!value) return ask(search.noValue({ filter: name }));
    else if (DATE_KINDS.has(kind)) return { question: search.noDate({ filter: name, example: fieldText("date", serverNow()) }) };
    else if (values(kind, value, channel, found).length > 1) return { question: search.ambiguous({ filter: name }) };
    else return { question: found?.isComplete === false ? search.gaps.behind : search.notFound({ filter: name }) };
  }
  const [start, end] = timeRange(all);
  return start < end ? { text: words, filters: all } : { question: search.noDays };
}

function values(kind: Kind, typed: string, channel: Channel | undefined, found?: FoundUsers): Choice[] {
  const guildId = channel?.guild_id;
  const made = (value: string, label: string, note: string, userId?: Id): Choice => ({ kind, label, note, userId, filter: { kind, value } });
  switch (kind) {
    case "authortype":
      return ["user", "bot", "webhook"].filter((value) => startsValue(typed, value)).map((value) => made(value, VALUES[value] ?? value, ""));
    case "site":
    case "filename":
    case "filetype":
      return typed ? [made(typed, typed, search.hints[kind])] : [];
    case "replyto":
    case "from":
    case "mentions": {
      const nicks = new Map(found?.users.map(({ id, nick }) => [id, nick]));
      const nameOf = (id: Id) => nicks.get(id) ?? nameIn(guildId, id);
      const ids = bestMatches(
        [...nicks.keys()],
        typed.replace(/^@/, ""),
        (id) => [nameOf(id), userName(users[id]), users[id]?.username ?? ""],
        (id) => Number(isAccountName(id, typed)),
      );
      const roles =
        kind === "mentions" && typed && (guildId || !channel)
          ? bestMatches([...roleNames(guildId)], typed.replace(/^@/, ""), ([, name]) => [name])
          : [];
      if (typed.replace(/^@/, "") === "me") ids.splice(0, ids.length, ...new Set([myId(), ...ids]));
      return [
        ...ids.map((id) => made(id, nameOf(id), identify(id, ids), id)),
        ...roles.map(([value, name]) => made(value, `@${name}`, "")),
      ];
    }
    case "in": {
      if (channel && !guildId) return [];
      const all = Object.values(channels).filter((one) => (!channel || one.guild_id === guildId) && (isWritten(one) || isForum(one)) && isSuggestible(one) && !isEncrypted(one.id) && hasMessageAccess(one) && may(one, "READ_MESSAGE_HISTORY"));
      const parent = (one: Channel) => (one.parent_id && channels[one.parent_id] ? channelName(channels[one.parent_id] as Channel) : "");
      return bestMatches(all, typed.replace(/^#/, ""), (one) => [channelName(one)], (one) => -Number(isVoice(one))).map((one) => made(one.id, labelOf(one), channel ? parent(one) : (guilds[one.guild_id ?? ""]?.name ?? "")));
    }
    case "has":
      return HAS.filter(([value, note]) => startsValue(typed, value) || fold(note).split(" ").at(-1) === fold(typed)).map(([value, note]) => made(value, VALUES[value] ?? value, note));
    case "pinned":
      return (["yes", "no"] as const).filter((value) => startsValue(typed, value)).map((value) => made(value, search.values[value], search.pinned[value]));
    case "before":
    case "during":
    case "after": {
      const days = periodOf(typed);
      if (days) return [made(days, periodText(days), typed)];
      return (kind === "during" ? PERIODS : DAYS)
        .filter(([, words]) => fold(words).startsWith(fold(typed)))
        .map(([phrase, words]) => [periodOf(phrase) ?? "", words] as const)
        .map(([value, words]) => made(value, periodText(value), words));
    }
  }
}

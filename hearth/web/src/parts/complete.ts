// Names that complete what a person started to type: people, roles, channels and emoji.
import { loadEmoji } from "../actions/emojiNames.ts";
import { emojiUrl } from "../core/cdn.ts";
import { isForum } from "../core/threads.ts";
import { type Channel, type Id } from "../core/types.ts";
import { emojiTag } from "../core/emoji/names.ts";
import { fold } from "../core/words.ts";
import { composer } from "../i18n/composer.ts";
import { channelName, channels, emojiGuilds, isPrivate, isWritten } from "../store/channels.ts";
import { members, nameIn, rolesOf } from "../store/guilds.ts";
import { skinTone } from "../store/prefs.ts";
import { userName, users } from "../store/users.ts";

export interface Choice {
  /** The text that replaces the started name. */
  text: string;
  label: string;
  note?: string;
  userId?: Id;
  glyph?: string;
  /** Address of its picture. */
  picture?: string;
}

/** A name that a person started to type after one of the marks; `from` is where the mark stands. */
export interface Begun {
  mark: "@" | "#" | ":";
  query: string;
  from: number;
}

const MOST = 8;

/** Return the name that was started right before the caret, or null. */
export function begunAt(text: string, caret: number): Begun | null {
  const found = /(?:^|[\s(])([@#]|:(?=[\w+-]{2}))([^\s@#:]{0,32})$/.exec(text.slice(Math.max(0, caret - 40), caret));
  if (!found) return null;
  const [, mark, query] = found as unknown as [string, "@" | "#" | ":", string];
  return { mark, query: query.toLowerCase(), from: caret - query.length - 1 };
}

/** Return the entries that fit a query: names that begin with it, then names that contain it. */
export function best<T>(list: T[], query: string, words: (one: T) => string[]): T[] {
  const wanted = fold(query);
  const rank = (one: T) => {
    const all = words(one).map(fold);
    if (all.some((word) => word.startsWith(wanted))) return 0;
    return all.some((word) => word.includes(wanted)) ? 1 : 2;
  };
  return list
    .map((one) => ({ one, rank: rank(one) }))
    .filter((each) => each.rank < 2)
    .sort((a, b) => a.rank - b.rank || (words(a.one)[0] ?? "").localeCompare(words(b.one)[0] ?? ""))
    .slice(0, MOST)
    .map((each) => each.one);
}

/** Return the members, roles and groups that "@" can mention. */
export function people(channel: Channel, query: string, everyone: boolean): Choice[] {
  const guildId = channel.guild_id;
  const ids = guildId ? Object.keys(members[guildId] ?? {}) : (channel.recipient_ids ?? []);
  const found = best(ids, query, (id) => [nameIn(guildId, id), userName(users[id]), users[id]?.username ?? ""]);
  const choices: Choice[] = found.map((id) => ({
    text: `<@${id}> `,
    label: nameIn(guildId, id),
    note: users[id]?.username,
    userId: id,
  }));
  if (guildId) {
    const roles = rolesOf(guildId).filter((role) => role.id !== guildId && (role.mentionable || everyone));
    choices.push(...best(roles, query, (role) => [role.name]).map((role) => ({ text: `<@&${role.id}> `, label: `@${role.name}`, note: composer.notes.role })));
    if (everyone) {
      for (const [word, note] of [["everyone", composer.notes.everyone], ["here", composer.notes.online]] as const) {
        if (word.startsWith(query)) choices.push({ text: `@${word} `, label: `@${word}`, note });
      }
    }
  }
  return choices.slice(0, MOST);
}

/** Return the channels that "#" can link to. */
export function places(channel: Channel, query: string): Choice[] {
  if (isPrivate(channel)) return [];
  const all = Object.values(channels).filter(
    (one) => one.guild_id === channel.guild_id && (isWritten(one) || isForum(one)),
  );
  return best(all, query, (one) => [channelName(one)]).map((one) => ({ text: `<#${one.id}> `, label: `#${channelName(one)}` }));
}

/** Return the emoji whose names fit: those of this community first. */
export async function emoji(guildId: Id | undefined, query: string): Promise<Choice[]> {
  const own = emojiGuilds(guildId).flatMap((guild) =>
    best(guild.emojis.filter((one) => one.available !== false), query, (one) => [one.name ?? ""]).map((one) => ({
      text: `${emojiTag(one)} `,
      label: `:${one.name}:`,
      note: guild.id === guildId ? composer.notes.here : guild.name,
      picture: emojiUrl(one),
    })),
  );
  const { findEmoji, withTone } = await loadEmoji();
  const found = findEmoji(query, MOST).map((one) => {
    const name = one.names.find((each) => each.startsWith(query)) ?? one.names[0];
    const text = withTone(one.text, skinTone());
    return { text: `${text} `, label: `:${name}:`, glyph: text };
  });
  return [...own.slice(0, MOST / 2), ...found].slice(0, MOST);
}

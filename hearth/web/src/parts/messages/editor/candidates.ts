// The members, roles, channels and emoji that can complete a name.
import { untrack } from "solid-js";
import { mentionableChannels, mentionableRoles, mentionableUsers, type Scope } from "../../../actions/messages/editor/mentions.ts";
import { emojiTable } from "../../../actions/messages/emojiNames.ts";
import { emojiUrl } from "../../../core/api/cdn.ts";
import { bestMatches, isClearMatch, MAX_SUGGESTIONS, type Trigger } from "../../../core/messages/editor/completion.ts";
import { emojiTag } from "../../../core/messages/emoji/names.ts";
import type { Id } from "../../../core/api/types.ts";
import { composer } from "../../../i18n/composer.ts";
import { editor } from "../../../i18n/editor.ts";
import { allowedEmojis, bridgedChannel, canRead, channelName, channels, emojiGuilds, isSuggestible, isVoice, may } from "../../../store/guilds/channels.ts";
import { nameIn } from "../../../store/guilds/guilds.ts";
import { messages, stretches } from "../../../store/messages/messages.ts";
import { skinTone } from "../../../store/shell/prefs.ts";
import { myId } from "../../../store/users/session.ts";
import { isDeleted, userName, users } from "../../../store/users/users.ts";

export interface Candidate {
  wire: string;
  label: string;
  /** The names that the query is compared with. */
  names: string[];
  /** Orders equally good matches, highest first. */
  priority?: number;
  note?: string;
  userId?: Id;
  isVoice?: boolean;
  glyph?: string;
  imageUrl?: string;
}

function best(candidates: Candidate[], query: string): Candidate[] {
  return bestMatches(
    candidates,
    query,
    ({ names }) => names,
    ({ priority }) => priority ?? 0,
  );
}

function keyword(name: string, note: string): Candidate {
  return { wire: `@${name}`, label: `@${name}`, names: [name], note, priority: -2 };
}

function mentions(scope: Scope, offerSilent: boolean): Candidate[] {
  // A message that arrives must not reorder the open list.
  const authors = untrack(() => stretches[scope.channel?.id ?? ""]?.ids.map((id) => messages[id]?.author.id) ?? []);
  const readers = mentionableUsers(scope).filter((userId) => !isDeleted(users[userId]) && (!scope.channel || canRead(scope.channel, userId)));
  // People who are still on Discord aren't members, but a mention reaches them through the bridge.
  const remote = bridgedChannel(scope.channel) ? [...new Set(authors)].flatMap((id) => (id && users[id]?.imported ? id : [])) : [];
  const candidates = [...readers, ...remote].map((userId): Candidate => {
    const label = nameIn(scope.guildId, userId);
    const username = users[userId]?.username ?? label;
    const priority = userId === myId() ? 0 : authors.lastIndexOf(userId) + 1;
    const note = users[userId]?.imported ? `Discord · ${username}` : username;
    return { wire: `<@${userId}>`, label, note, names: [label, username, userName(users[userId])], userId, priority };
  });
  for (const { id, name } of mentionableRoles(scope)) {
    candidates.push({ wire: `<@&${id}>`, label: `@${name}`, names: [name], note: composer.notes.role, priority: -1 });
  }
  if (may(scope.channel, "MENTION_EVERYONE")) {
    candidates.push(keyword("everyone", composer.notes.everyone), keyword("here", composer.notes.online));
  }
  if (offerSilent) candidates.push(keyword("silent", editor.silent));
  return candidates;
}

function channelLinks(scope: Scope): Candidate[] {
  return mentionableChannels(scope).filter(isSuggestible).map((channel) => ({
    wire: `<#${channel.id}>`,
    label: `#${channelName(channel)}`,
    isVoice: isVoice(channel),
    names: [channelName(channel)],
    note: channels[channel.parent_id ?? ""]?.name ?? undefined,
    priority: isVoice(channel) || channel.thread_metadata ? -1 : 0,
  }));
}

function customEmoji({ guildId, channel }: Scope): Candidate[] {
  const allowsExternal = !channel || may(channel, "USE_EXTERNAL_EMOJIS");
  return emojiGuilds(guildId).filter((guild) => allowsExternal || guild.id === guildId).flatMap((guild) =>
    allowedEmojis(guild)
      .filter((emoji) => emoji.available !== false)
      .map((emoji) => ({
        wire: emojiTag(emoji),
        label: `:${emoji.name}:`,
        // "pepeLaugh" has two words.
        names: [emoji.name ?? "", (emoji.name ?? "").replace(/(?=[A-Z])/g, " ")],
        note: guild.id === guildId ? composer.notes.here : guild.name,
        imageUrl: emojiUrl(emoji),
        priority: Number(guild.id === guildId),
      })),
  );
}

function unicodeEmoji(query: string): Candidate[] {
  const table = emojiTable();
  if (!table) return [];
  return table.findEmoji(query, MAX_SUGGESTIONS).map(({ text, names, words }) => {
    const glyph = table.withTone(text, skinTone());
    const shown = names.find((name) => name.startsWith(query)) ?? names[0];
    return { wire: glyph, glyph, label: `:${shown}:`, names: /\d/.test(query) ? names : [...names, ...words] };
  });
}

export function findCandidates(trigger: Trigger, scope: Scope, allowSilent: boolean): Candidate[] {
  const { sigil, query } = trigger;
  if (sigil === "@") return best(mentions(scope, allowSilent && trigger.from === 0), query);
  if (sigil === "#") return best(channelLinks(scope), query);
  const unicode = unicodeEmoji(query.toLowerCase());
  const customCount = Math.max(MAX_SUGGESTIONS / 2, MAX_SUGGESTIONS - unicode.length);
  const score = ({ label, names }: Candidate) => Number(label === `:${query}:`) + Number(isClearMatch(trigger, names));
  return [...best(customEmoji(scope), query).slice(0, customCount), ...unicode]
    .sort((a, b) => score(b) - score(a))
    .slice(0, MAX_SUGGESTIONS);
}

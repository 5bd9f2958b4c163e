// Emoji that are typed by name, such as ":tada:".
import { createSignal } from "solid-js";
import { hasNames, emojiTag, namesToEmoji } from "../../core/messages/emoji/names.ts";
import type { Id } from "../../core/api/types.ts";
import { emojiGuilds } from "../../store/guilds/channels.ts";

type Table = typeof import("../../core/messages/emoji/index.ts");
const [table, setTable] = createSignal<Table>();
export { table as emojiTable };

/** Load the table of all emoji once. */
export async function loadEmoji(): Promise<Table> {
  const loaded = table();
  if (loaded) return loaded;
  const module = await import("../../core/messages/emoji/index.ts");
  // English names work without the keywords.
  await module.loadKeywords().catch(() => null);
  return setTable(module);
}

/** Return a text for display, with the names that bots and webhooks send as emoji. It updates once the table is loaded. */
export function withEmoji(text: string): string {
  if (!hasNames(text)) return text;
  const find = (name: string) => {
    if (!table()) loadEmoji().catch(() => null);
    return table()?.emojiNamed(name.toLowerCase());
  };
  // Alerts have MAC addresses such as fe:ab:01, and names such as std::x::y.
  return namesToEmoji(text, find, /[0-9A-Za-z:]/);
}

/** Replace the names that are known by now: those of communities, and all others once the table is loaded. */
export function nameEmoji(text: string, guildId: Id | undefined): string {
  if (!hasNames(text)) return text;
  const own = emojiGuilds(guildId).flatMap((guild) => guild.emojis);
  return namesToEmoji(text, (name) => {
    const low = name.toLowerCase();
    const one = own.find((each) => each.name === name) ?? own.find((each) => each.name?.toLowerCase() === low);
    return one ? emojiTag(one) : table()?.emojiNamed(low);
  });
}

/** Replace all names, after loading the table if a text needs it. */
export async function nameAllEmoji(text: string, guildId: Id | undefined): Promise<string> {
  // Without the table, the text is sent as it was typed.
  if (hasNames(text)) await loadEmoji().catch(() => null);
  return nameEmoji(text, guildId);
}

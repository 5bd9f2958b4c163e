// The pages that /reply offers in a channel.
import { type Accessor, createEffect, createSignal, on } from "solid-js";
import { listPages } from "../../../actions/messages/pages.ts";
import type { PageSummaryObject } from "../../../core/api/schema.ts";
import type { Channel } from "../../../core/api/types.ts";
import { channels, isAgeRestricted } from "../../../store/guilds/channels.ts";

/** Return the pages that fit a channel. They load again each time that the user starts to type a command. */
export function createCannedReplies(channel: Channel, isTyping: Accessor<boolean>): Accessor<PageSummaryObject[]> {
  const [pages, setPages] = createSignal<PageSummaryObject[]>([]);
  const guildId = channel.guild_id;
  createEffect(
    on(isTyping, (typing) => {
      // Without a connection, the last list stays.
      if (typing && guildId) listPages(guildId).then(setPages, () => {});
    }),
  );
  return () => pages().filter((page) => !page.age_restricted || isAgeRestricted(channels[channel.id]));
}

/** Return the pages whose title has all the typed words. Titles that start with them come first. */
export function findByTitle(pages: PageSummaryObject[], typed: string): PageSummaryObject[] {
  const query = typed.trim().toLowerCase();
  const rank = (page: PageSummaryObject) => (page.title.toLowerCase().startsWith(query) ? 0 : 1);
  const words = query.split(/\s+/);
  return pages.filter((page) => words.every((word) => page.title.toLowerCase().includes(word))).sort((a, b) => rank(a) - rank(b));
}

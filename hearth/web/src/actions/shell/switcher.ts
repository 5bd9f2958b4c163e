// Loads the members, threads and messages that the search box can't find in the stores. Each takes one request.
import { batch } from "solid-js";
import { request } from "../../api/client.ts";
import type { Channel, Id, Member, Message } from "../../core/api/types.ts";
import { expectThreads } from "../../store/guilds/channels.ts";
import { guildList, guilds, members, noteMember } from "../../store/guilds/guilds.ts";
import { readResults, searchEverywhere } from "../messages/search.ts";

const MAX_MESSAGES = 4;
/** The server's limit. */
const MEMBERS_PER_SEARCH = 25;

export interface BestMessages {
  messages: Message[];
  /** The DMs of the messages, including closed ones. */
  dms: Channel[];
  /** Whether every community and DM was searched. */
  isComplete: boolean;
}

export const hasUnloadedMembers = (): boolean => guildList().some((guild) => guild.large || guild.outgrown);

/** Load the best matches from all communities. Return whether each of them has answered, and whether more may match. */
export async function loadMembersNamed(name: string): Promise<{ isComplete: boolean; hasMore: boolean }> {
  const reply = await request<{ members: { guild_id: Id; member: Member }[]; unavailable_ids: Id[] }>(
    "GET",
    "/users/@me/members/search",
    { query: { query: name } },
  );
  batch(() => {
    for (const { guild_id: guildId, member } of reply.members) {
      if (guilds[guildId] && !members[guildId]?.[member.user.id]) noteMember(guildId, member);
    }
  });
  return { isComplete: !reply.unavailable_ids.length, hasMore: reply.members.length >= MEMBERS_PER_SEARCH };
}

/** Load the threads whose names contain a text, and return the best messages with it. */
export async function loadThreadsAndMessages(text: string): Promise<BestMessages> {
  const noteThreads = expectThreads();
  const reply = await searchEverywhere({ content: text, sort_by: "relevance", limit: MAX_MESSAGES, match_title_part: true });
  noteThreads([...(reply.threads ?? []), ...(reply.titles ?? [])]);
  return { ...readResults(reply), isComplete: !reply.unavailable_ids?.length };
}

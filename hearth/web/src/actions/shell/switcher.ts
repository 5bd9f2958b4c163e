// Loads the members and threads that the quick switcher can't find in the stores.
import { batch } from "solid-js";
import { request } from "../../api/client.ts";
import type { Id } from "../../core/api/types.ts";
import { hasThreads, isForum } from "../../core/threads/threads.ts";
import { channels, may, noteThreads } from "../../store/guilds/channels.ts";
import { guildList, members, noteMember } from "../../store/guilds/guilds.ts";
import { isAgeGated } from "../../store/moderation/ageGate.ts";
import { place } from "../../store/shell/place.ts";
import { recentChannels } from "../../store/shell/prefs.ts";
import { session } from "../../store/users/session.ts";
import { searchMembers } from "../messages/editor/mentions.ts";
import type { FoundThreads } from "../threads/threads.ts";
import { findThreads } from "../threads/threads.ts";

/** The API searches the archive of one channel at a time. */
const MAX_ARCHIVE_SEARCHES = 8;

/** The gateway session in which each guild's active threads were loaded. Events keep them current. */
const threadsLoadedIn = new Map<Id, typeof session.sessionId>();

export async function loadMembersNamed(name: string): Promise<void> {
  const load = async ({ id }: { id: Id }) => {
    const found = await searchMembers(id, name);
    batch(() => found.forEach((member) => members[id]?.[member.user.id] ?? noteMember(id, member)));
  };
  await Promise.all(
    guildList()
      .filter((guild) => guild.large)
      .map(load),
  );
}

export async function loadActiveThreads(): Promise<void> {
  const { sessionId } = session;
  const load = async ({ id }: { id: Id }) => {
    const { threads } = await request<FoundThreads>("GET", `/guilds/${id}/threads/active`);
    noteThreads(threads.filter((thread) => !channels[thread.id]));
    threadsLoadedIn.set(id, sessionId);
  };
  await Promise.all(
    guildList()
      .filter((guild) => threadsLoadedIn.get(guild.id) !== sessionId)
      .map(load),
  );
}

/** Search the archives of the recent channels, and then those of the open community, forums first. */
export async function loadArchivedThreads(name: string): Promise<void> {
  const nearby = Object.values(channels).filter((channel) => channel.guild_id === place().guild);
  const parents = [...new Set([...recentChannels().flatMap((id) => channels[id] ?? []), ...nearby.filter(isForum), ...nearby])]
    .filter(
      (channel) => (hasThreads(channel) || isForum(channel)) && may(channel, "READ_MESSAGE_HISTORY") && !isAgeGated(channel.id),
    )
    .slice(0, MAX_ARCHIVE_SEARCHES);
  await Promise.all(parents.map(({ id }) => findThreads(id, { name, archived: true, sort_by: "archive_time" }, 0)));
}

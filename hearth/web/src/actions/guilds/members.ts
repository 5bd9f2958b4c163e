// Asks the gateway for members of a guild.
import { createEffect, createMemo, onCleanup } from "solid-js";
import type { Id, Member, Presence } from "../../core/api/types.ts";
import { channels } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { setOpenRows } from "../../store/guilds/lists.ts";
import { listen } from "../../store/index.ts";
import { isDormant } from "../../store/messages/focus.ts";
import { session } from "../../store/users/session.ts";
import { dropTemporaryStatuses, setTemporaryStatuses } from "../../store/users/users.ts";
import { command } from "../users/session.ts";

/** The server's limit. */
const MAX_IDS_PER_REQUEST = 100;
/** Each join changes a thread's members, and all member requests of a user share a limit of 60 per minute. */
const MIN_INTERVAL_MS = 3000;

export interface MemberChunk {
  guild_id: Id;
  members: Member[];
  presences?: Presence[];
  nonce?: string;
}

let statusRequests = 0;

/** Request parts of the member list of a large guild, by index. */
export function subscribe(guildId: Id, channelId: Id, ranges: [number, number][]): void {
  setOpenRows(guildId, channels[channelId]?.member_list_id, ranges);
  command(14, { guild_id: guildId, typing: true, activities: true, threads: false, channels: { [channelId]: ranges } });
}

/** Stop the updates of a guild's member list. */
export function unsubscribe(guildId: Id): void {
  setOpenRows(guildId);
  command(14, { guild_id: guildId, channels: {} });
}

/** Request members by any part of a name. They arrive as an event. */
export function findMembers(guildId: Id, query: string, limit = 25): void {
  command(8, { guild_id: guildId, query, limit, match_part: true });
}

/** Load the statuses of some members of a large guild, and keep them for as long as the calling view is open. */
export function loadStatuses(guildId: () => Id | undefined, userIds: () => Id[]): void {
  const largeGuildId = createMemo(() => guilds[guildId() ?? ""]?.outgrown && guildId());
  createEffect(() => {
    const id = largeGuildId();
    if (!id) return;
    const nonce = `statuses ${++statusRequests}`;
    let presences: Presence[] = [];
    const stopListening = listen((name, d) => {
      const chunk = d as MemberChunk;
      const update = d as Presence;
      if (name === "GUILD_MEMBERS_CHUNK" && chunk.nonce === nonce) presences = chunk.presences ?? [];
      // This is the last status of a member who leaves the member list's rows.
      else if (name === "PRESENCE_UPDATE") presences = presences.map((old) => (old.user.id === update.user.id ? update : old));
      else return;
      setTemporaryStatuses(nonce, presences);
    });
    onCleanup(stopListening);
    onCleanup(() => dropTemporaryStatuses(nonce));

    let nextRequestAt = 0;
    createEffect(() => {
      const ids = userIds().slice(0, MAX_IDS_PER_REQUEST);
      if (!ids.length || session.connection !== "ready" || isDormant()) return;
      const timer = setTimeout(() => {
        nextRequestAt = performance.now() + MIN_INTERVAL_MS;
        command(8, { guild_id: id, user_ids: ids, presences: true, nonce });
      }, nextRequestAt - performance.now());
      onCleanup(() => clearTimeout(timer));
    });
  });
}

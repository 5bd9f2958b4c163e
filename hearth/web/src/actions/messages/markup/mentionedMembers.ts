// Loads mentioned members. Unlike a message's text, topics and embeds arrive without the users that they mention.
import { createEffect } from "solid-js";
import type { Id } from "../../../core/api/types.ts";
import { guilds, memberOf } from "../../../store/guilds/guilds.ts";
import { addStore } from "../../../store/index.ts";
import { session } from "../../../store/users/session.ts";
import { command } from "../../users/session.ts";

/** Time in which IDs are collected for one request, because the gateway limits the rate of commands. */
const BATCH_MS = 1000;
const MAX_IDS_PER_REQUEST = 100;
const MAX_ID = 2n ** 63n - 1n;

const requested = new Set<string>();
let queue: { guildId: Id; userId: Id }[] = [];

addStore({ reducers: { READY: () => requested.clear() } });

function sendBatch(): void {
  const guildId = queue[0]?.guildId;
  const batch = queue.filter((entry) => entry.guildId === guildId).slice(0, MAX_IDS_PER_REQUEST);
  queue = queue.filter((entry) => !batch.includes(entry));
  command(8, { guild_id: guildId, user_ids: batch.map((entry) => entry.userId) });
  if (queue.length) setTimeout(sendBatch, BATCH_MS);
}

/** Request a member who is not loaded, once per session. */
export function loadMentionedMember(guildId: Id | undefined, userId: Id): void {
  // Authors can write any digits, and an invalid ID would make the whole request fail.
  if (!guildId || userId.startsWith("0") || BigInt(userId) > MAX_ID) return;
  const key = `${guildId}/${userId}`;
  createEffect(() => {
    if (memberOf(guildId, userId) || session.connection !== "ready" || requested.has(key) || !guilds[guildId]) return;
    requested.add(key);
    if (queue.push({ guildId, userId }) === 1) setTimeout(sendBatch, BATCH_MS);
  });
}

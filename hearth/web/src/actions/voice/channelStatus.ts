// Loads and sets the status of voice channels.
import { request } from "../../api/client.ts";
import type { Id } from "../../core/api/types.ts";
import { command } from "../users/session.ts";

const justRequested = new Set<Id>();

/** Request a guild's statuses, once for all channels that appear together. They arrive as an event. */
export function requestChannelStatuses(guildId: Id): void {
  if (justRequested.has(guildId)) return;
  justRequested.add(guildId);
  setTimeout(() => justRequested.delete(guildId));
  command(36, { guild_id: guildId });
}

export async function setChannelStatus(channelId: Id, status: string): Promise<void> {
  await request("PUT", `/channels/${channelId}/voice-status`, { body: { status } });
}

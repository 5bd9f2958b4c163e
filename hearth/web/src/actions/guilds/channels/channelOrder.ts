// Changes the order of a guild's channels.
import { request } from "../../../api/client.ts";
import type { Move } from "../../../core/guilds/channels/order.ts";
import type { Channel, Id } from "../../../core/api/types.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { apply } from "../../../store/index.ts";

/** Move channels. The change is visible at once, and undone if the server refuses. */
export async function moveChannels(guildId: Id, moves: Move[]): Promise<void> {
  const before = moves.flatMap((move) => (channels[move.id] ? [{ ...(channels[move.id] as Channel) }] : []));
  for (const move of moves) apply("CHANNEL_UPDATE", { ...channels[move.id], ...move });
  try {
    await request("PATCH", `/guilds/${guildId}/channels`, { body: moves });
  } catch (error) {
    for (const channel of before) apply("CHANNEL_UPDATE", { ...channels[channel.id], position: channel.position, parent_id: channel.parent_id });
    throw error;
  }
}

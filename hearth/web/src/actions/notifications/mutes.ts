// Muting channels, communities and direct messages.
import { endOf, type Mute } from "../../core/notifications/mutes.ts";
import type { Id } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { changeNotifications } from "./guildSettings.ts";

/** Mute a channel, or the whole community without one. Null ends the mute. */
export async function mute(guildId: Id | undefined, channelId: Id | undefined, how: Mute | null): Promise<void> {
  const now = serverNow();
  const end = how && endOf(how, now);
  const mute_config = how && { end_time: end && new Date(end).toISOString(), selected_time_window: end ? Math.round((end - now) / 1000) : -1 };
  const change = { muted: how !== null, mute_config };
  await changeNotifications(guildId ?? "@me", channelId ? { channel_overrides: { [channelId]: change } } : change);
}

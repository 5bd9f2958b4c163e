// The menu item that mutes a channel or community, or ends its mute.
import { mute } from "../../actions/notifications/mutes.ts";
import { stampWithin } from "../../core/time/time.ts";
import type { Id } from "../../core/api/types.ts";
import { shell } from "../../i18n/shell.ts";
import { isMuted, keyOf, notifications } from "../../store/notifications/notify.ts";
import { today } from "../../store/time/clock.ts";
import type { MenuItem, Spot } from "../../ui/Menu.tsx";
import { attempt } from "../../ui/toast.tsx";
import { openDialog } from "../shell/dialogs.ts";

const text = shell.muting;

/** Return the settings of a channel, or of its community without one. */
export function mutedOne(guildId: Id | undefined, channelId: Id | undefined) {
  const of = notifications[keyOf(guildId)];
  return channelId ? of?.channel_overrides.find((one) => one.channel_id === channelId) : of;
}

/** Return the end of a mute in words, or an empty string if it has none. */
export function mutedUntil(guildId: Id | undefined, channelId: Id | undefined): string {
  const end = mutedOne(guildId, channelId)?.mute_config?.end_time;
  return end ? stampWithin(Date.parse(end), today()) : "";
}

/** Return the menu item. The times to choose from open at the place of the menu. */
export function muteItem(at: Spot, guildId: Id | undefined, channelId?: Id): MenuItem {
  if (!isMuted(mutedOne(guildId, channelId))) {
    return { text: text.mute, icon: "bellOff", run: () => openDialog({ kind: "mute", at, guildId, channelId }) };
  }
  const until = mutedUntil(guildId, channelId);
  return { text: until ? text.unmuteEarly({ until }) : text.unmute, icon: "bell", run: () => void attempt(() => mute(guildId, channelId, null)) };
}

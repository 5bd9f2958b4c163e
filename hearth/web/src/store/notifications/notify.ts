// The person's notification settings for guilds and channels.
import { createStore, reconcile } from "solid-js/store";
import type { Channel, Id, MuteConfig, NotificationSettings } from "../../core/api/types.ts";
import { channels } from "../guilds/channels.ts";
import type { Reducers } from "../events.ts";
import { isFuture } from "../time/clock.ts";

/** Settings by guild ID. DMs and groups have "@me". */
const [settings, setSettings] = createStore<Record<string, NotificationSettings>>({});
export { settings as notifications };

export const keyOf = (guildId: Id | null | undefined): string => guildId ?? "@me";

/** Something that can be muted: a guild, or a channel. */
interface Mutable {
  muted: boolean;
  mute_config?: MuteConfig | null;
}

export function isMuted(one: Mutable | undefined): boolean {
  if (!one?.muted) return false;
  const end = one.mute_config?.end_time;
  return !end || isFuture(end);
}

export function mutedGuild(guildId: Id | undefined): boolean {
  return isMuted(settings[keyOf(guildId)]);
}

/** Return a channel, the channel of a thread, and the category. */
function placesOf(channel: Channel): Id[] {
  const above = channel.parent_id;
  return [channel.id, ...(above ? [above, channels[above]?.parent_id] : [])].filter((id) => id != null);
}

/** Return whether a channel is muted, itself or with its category or guild. */
export function mutedChannel(channel: Channel): boolean {
  const of = settings[keyOf(channel.guild_id)];
  if (!of) return false;
  if (isMuted(of)) return true;
  const places = placesOf(channel);
  return of.channel_overrides.some((one) => places.includes(one.channel_id) && isMuted(one));
}

/** Return whether "Hide muted channels" applies to a channel. Muting the whole guild hides nothing. */
export function isHiddenByMute(channel: Channel): boolean {
  const guild = settings[keyOf(channel.guild_id)];
  if (!guild?.hide_muted_channels) return false;
  return guild.channel_overrides.some((override) => placesOf(channel).includes(override.channel_id) && isMuted(override));
}

/** The levels of guilds and channels. `INHERIT` stands for the level above. */
export const Level = { ALL: 0, MENTIONS: 1, NOTHING: 2, INHERIT: 3 } as const;

/** Return the level of a channel: its own, or that of its category or guild. `standard` is the guild's default. */
export function levelOf(channel: Channel, standard: number): number {
  const of = settings[keyOf(channel.guild_id)];
  const own = placesOf(channel)
    .map((id) => of?.channel_overrides.find((one) => one.channel_id === id)?.message_notifications ?? Level.INHERIT)
    .find((level) => level !== Level.INHERIT);
  const level = own ?? of?.message_notifications ?? Level.INHERIT;
  return level === Level.INHERIT ? standard : level;
}

export function suppressed(guildId: Id | undefined, what: "everyone" | "roles"): boolean {
  const of = settings[keyOf(guildId)];
  return of !== undefined && (what === "everyone" ? of.suppress_everyone : of.suppress_roles);
}

type Told = NotificationSettings[] | { entries: NotificationSettings[] };

export const reducers: Reducers = {
  READY(d: { user_guild_settings?: Told }) {
    const told = d.user_guild_settings;
    const entries = Array.isArray(told) ? told : (told?.entries ?? []);
    setSettings(reconcile(Object.fromEntries(entries.map((one) => [keyOf(one.guild_id), one]))));
  },
  USER_GUILD_SETTINGS_UPDATE(d: NotificationSettings) {
    setSettings(keyOf(d.guild_id), reconcile(d));
  },
};

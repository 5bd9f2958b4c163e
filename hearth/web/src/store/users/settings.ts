// Settings that all clients of the person share.
import { createStore, produce, reconcile } from "solid-js/store";
import { arranged, type Folder } from "../../core/guilds/folders.ts";
import type { CustomStatus, Id } from "../../core/api/types.ts";
import type { Reducers } from "../events.ts";
import { guildList } from "../guilds/guilds.ts";

export type FriendSources = Partial<Record<"all" | "mutual_friends" | "mutual_guilds", boolean>>;

export interface SharedSettings {
  /** Communities whose members may not send direct messages. */
  restricted_guilds: Id[];
  default_guilds_restricted: boolean;
  friend_source_flags: FriendSources;
  guild_folders: Folder[];
  /** New communities whose checklist the person has neither finished nor removed. */
  guild_checklists: Id[];
  /** Favorite channels and pinned DMs. Change them with `setFavorite`. */
  favorite_channels: Id[];
  /** Standard emoji and the IDs of custom ones. Change them with `setFavoriteEmoji`. */
  favorite_emojis: string[];
  /** The GIF provider that the browser may contact. */
  gif_consent: "" | "KLIPY" | "GIPHY";
  /** Whether a plain DM has said that the operator could read it. */
  encryption_hint_seen: boolean;
  status: "online" | "idle" | "dnd" | "invisible";
  custom_status: CustomStatus | null;
  locale: string;
  /** The conversation at which a new device opens. */
  last_channel_id?: Id | null;
}

const [settings, setSettings] = createStore<SharedSettings>({ restricted_guilds: [], default_guilds_restricted: false, friend_source_flags: { all: true }, guild_folders: [], guild_checklists: [], favorite_channels: [], favorite_emojis: [], status: "online", custom_status: null, gif_consent: "", encryption_hint_seen: true, locale: "en-US" });
export { settings };

/** Return the person's communities and folders in their order. */
export const railOrder = (): Folder[] => arranged(settings.guild_folders, guildList().map((one) => one.id));

function learn(d: Partial<SharedSettings>): void {
  if (d.status) setSettings("status", d.status);
  if (d.guild_checklists) setSettings("guild_checklists", d.guild_checklists);
  if (d.favorite_channels) setSettings("favorite_channels", d.favorite_channels);
  if (d.favorite_emojis) setSettings("favorite_emojis", d.favorite_emojis);
  if (d.restricted_guilds) setSettings("restricted_guilds", d.restricted_guilds);
  if (d.default_guilds_restricted !== undefined) setSettings("default_guilds_restricted", d.default_guilds_restricted);
  if (d.friend_source_flags !== undefined) setSettings("friend_source_flags", reconcile(d.friend_source_flags ?? { all: true }));
  if (d.gif_consent !== undefined) setSettings("gif_consent", d.gif_consent);
  if (d.encryption_hint_seen !== undefined) setSettings("encryption_hint_seen", d.encryption_hint_seen);
  if (d.last_channel_id !== undefined) setSettings("last_channel_id", d.last_channel_id);
  if (d.locale) setSettings("locale", d.locale);
  // The store would merge an object with the old one.
  if (d.custom_status !== undefined) setSettings(produce((all) => void (all.custom_status = d.custom_status ?? null)));
  if (!d.guild_folders) return;
  const folders = d.guild_folders.map((one) => ({ id: one.id ?? null, name: one.name || null, color: one.color ?? null, guild_ids: one.guild_ids.map(String) as Id[] }));
  setSettings("guild_folders", reconcile(folders));
}

export const reducers: Reducers = {
  READY: (d: { user_settings?: Partial<SharedSettings> }) => learn({ guild_folders: [], guild_checklists: [], favorite_channels: [], favorite_emojis: [], status: "online", custom_status: null, gif_consent: "", ...d.user_settings }),
  USER_SETTINGS_UPDATE: learn,
};

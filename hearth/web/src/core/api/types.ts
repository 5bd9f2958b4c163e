// Discord's objects as the client uses them, with the names of the API. IDs are strings.
import type { OpenedFile } from "../e2ee/files.ts";
import type { Sealed } from "../e2ee/types.ts";
import type { ChannelSettings, GuildSettings } from "./settings.ts";
import type { RollObject } from "./schema.ts";
import type { Poll } from "../messages/polls.ts";
import type { Component } from "../bots/components.ts";
import type { ThreadFields } from "../threads/threads.ts";

export type Id = string;

export interface User {
  id: Id;
  username: string;
  global_name: string | null;
  avatar: string | null;
  bot?: boolean;
  /** An author from an imported community, who has no account here. */
  imported?: boolean;
  /** A visitor in one call, who is no member. */
  guest?: boolean;
  /** "0000" marks a webhook as the author of a message. */
  discriminator?: string;
}

/** Return whether an author is a webhook. It has one ID, but a name and a picture for each message. */
export const isWebhook = (author: User): boolean => author.discriminator === "0000";

export interface OwnUser extends User {
  email: string | null;
  mfa_enabled: boolean;
  /** True for people who can open the console of the server. */
  operator?: boolean;
  verified: boolean;
  bio: string;
  pronouns: string;
  accent_color: number | null;
  banner?: string | null;
  locale: string;
  /** The hash of the account's card for encrypted DMs. */
  dm_card?: string;
}

export interface Member {
  user: User;
  nick: string | null;
  avatar: string | null;
  banner?: string | null;
  roles: Id[];
  joined_at: string;
  communication_disabled_until: string | null;
  flags?: number;
  /** The reasons why the member can only read: the bits of `Hold`. */
  holds?: number;
}

export interface Role {
  id: Id;
  name: string;
  color: number;
  hoist: boolean;
  position: number;
  permissions: string;
  managed: boolean;
  mentionable: boolean;
  icon?: string | null;
  unicode_emoji?: string | null;
}

export interface Overwrite {
  id: Id;
  /** 0 for a role, 1 for a member. */
  type: 0 | 1;
  allow: string;
  deny: string;
}

export const ChannelType = {
  TEXT: 0,
  DM: 1,
  VOICE: 2,
  GROUP_DM: 3,
  CATEGORY: 4,
  ANNOUNCEMENT: 5,
  ANNOUNCEMENT_THREAD: 10,
  PUBLIC_THREAD: 11,
  PRIVATE_THREAD: 12,
  STAGE: 13,
  FORUM: 15,
  MEDIA: 16,
} as const;

export interface Channel extends ThreadFields, Omit<ChannelSettings, keyof ThreadFields> {
  id: Id;
  type: number;
  guild_id?: Id;
  name?: string | null;
  position?: number;
  parent_id?: Id | null;
  permission_overwrites?: Overwrite[];
  last_message_id?: Id | null;
  last_pin_timestamp?: string | null;
  archive?: { apps: boolean; invite: boolean };
  /** Whether its messages also go to Discord. */
  bridged?: boolean;
  /** Whether a private thread is its owner's request to the moderators. */
  contact?: boolean;
  /** Present in a voice room. */
  temporary?: { lobby_id: Id; creator_id: Id | null; locked: boolean; guest_ids: Id[]; moderated_fields: string[] };
  /** IDs of the other people in a DM or group. */
  recipient_ids?: Id[];
  /** The hash of an encrypted conversation's latest roster. Ask `isEncrypted` instead. */
  roster?: string;
  owner_id?: Id;
  /** Picture of a group. */
  icon?: string | null;
  /** ID of the member list that belongs to this channel. */
  member_list_id?: string;
}

/** The voice channel of a person, and what they have turned off. */
export interface VoiceState {
  user_id: Id;
  channel_id: Id | null;
  session_id: string;
  deaf: boolean;
  mute: boolean;
  self_deaf: boolean;
  self_mute: boolean;
  self_video: boolean;
  self_stream?: boolean;
  suppress: boolean;
  request_to_speak_timestamp: string | null;
  /** Null in DMs and groups; missing in GUILD_CREATE. */
  guild_id?: Id | null;
  member?: Member;
}

/** A live stage. */
export interface Stage {
  id: Id;
  guild_id: Id;
  channel_id: Id;
  topic: string;
  /** With 1, people outside of a listed guild can find the stage. */
  privacy_level?: number;
}

/** A call in a DM or group. */
export interface Call {
  channel_id: Id;
  /** IDs of the people whose clients ring. */
  ringing: Id[];
  /** Why the ringing has stopped: the last person has reacted, or hasn't in time. */
  stoppedBy?: "user" | "timeout";
}

export interface Emoji {
  id: Id | null;
  name: string | null;
  animated?: boolean;
  /** False beyond the limit, after an import. Only old messages show such an emoji. */
  available?: boolean;
  /** If not empty, only members with one of these roles can use the emoji. */
  roles?: Id[];
  /** The creator, sent only to people who can manage it. */
  user?: User;
}

/** A sticker in a message. `format_type` is 1 for PNG, 2 for APNG and 4 for GIF. */
export interface StickerItem {
  id: Id;
  name: string;
  format_type: number;
}

export interface Sticker extends StickerItem {
  guild_id: Id;
  description: string | null;
  /** A related emoji or words, for the search. */
  tags: string;
  available: boolean;
  /** The creator, sent only to people who can manage it. */
  user?: User;
}

/** A sound of the soundboard. Default sounds have no guild. */
export interface Sound {
  sound_id: Id;
  guild_id?: Id;
  name: string;
  volume: number;
  emoji_id: Id | null;
  emoji_name: string | null;
  /** The creator, sent only to people who can manage it. */
  user?: User;
}

export interface AuditChange {
  key: string;
  old_value?: unknown;
  new_value?: unknown;
}

export interface AuditEntry {
  id: Id;
  action_type: number;
  /** Null for the server's operator. */
  user_id: Id | null;
  target_id: Id | null;
  changes?: AuditChange[];
  options?: Record<string, string>;
  reason?: string;
}

export interface Guild extends GuildSettings {
  id: Id;
  name: string;
  icon: string | null;
  owner_id: Id;
  description: string | null;
  system_channel_id: Id | null;
  system_channel_flags: number;
  member_count: number;
  /** Whether the guild is large, or has been since the page got all its members. The page misses joins, departures and statuses. */
  outgrown?: boolean;
  large: boolean;
  joined_at: string;
  unavailable?: boolean;
  emojis: Emoji[];
  stickers: Sticker[];
  sounds: Sound[];
  mfa_level: number;
  features?: string[];
  banner?: string | null;
  afk_channel_id?: Id | null;
  rules_channel_id?: Id | null;
  public_updates_channel_id?: Id | null;
  home_header?: string | null;
  safety_alerts_channel_id?: Id | null;
  contact_channel_id?: Id;
  contact_role_id?: Id;
  incidents_data?: { invites_disabled_until: string | null; dms_disabled_until: string | null; raid_detected_at?: string } | null;
  default_message_notifications: number;
}

export interface Reaction {
  count: number;
  me: boolean;
  emoji: Emoji;
}

export interface Attachment {
  id: Id;
  filename: string;
  /** The name as its sender wrote it. */
  title?: string | null;
  flags?: number;
  size: number;
  url: string;
  proxy_url?: string;
  content_type?: string;
  width?: number | null;
  height?: number | null;
  description?: string;
  /** ThumbHash of a picture in base64. */
  placeholder?: string;
  /** Waveform of a voice message in base64. */
  waveform?: string;
  duration_secs?: number;
  /** The file is encrypted, and has no `url` until it's decrypted. */
  sealed?: OpenedFile;
}

export const MessageType = { THREAD_CREATED: 18, THREAD_STARTER: 21 } as const;

export const MessageFlag = { PUBLISHED: 1, FOLLOWED: 1 << 1, SUPPRESS_EMBEDS: 1 << 2, HAS_THREAD: 1 << 5, EPHEMERAL: 1 << 6, LOADING: 1 << 7, SILENT: 1 << 12, VOICE: 1 << 13, COMPONENTS_V2: 1 << 15 } as const;

/** A picture of an embed; `proxy_url` is this server's copy. */
export interface EmbedPicture {
  flags?: number;
  url: string;
  proxy_url?: string;
  width?: number;
  height?: number;
  description?: string;
}

interface EmbedIcon {
  icon_url?: string;
  proxy_icon_url?: string;
}

export interface Embed {
  /** "rich" is the work of a bot; "link", "article", "image", "video" and "gifv" are previews of links. */
  type?: string;
  provider?: { name: string };
  title?: string;
  description?: string;
  url?: string;
  color?: number;
  timestamp?: string;
  author?: { name: string; url?: string } & EmbedIcon;
  footer?: { text: string } & EmbedIcon;
  image?: EmbedPicture;
  thumbnail?: EmbedPicture;
  video?: EmbedPicture;
  fields?: { name: string; value: string; inline?: boolean }[];
}

/** A name and avatar under which a member posts. */
export interface Character {
  id: Id;
  name: string;
  avatar: string | null;
}

/** A character as its owner sees it. A tag's two parts stand around a message. */
export interface OwnCharacter extends Character {
  tags: { prefix: string; suffix: string }[];
}

export interface Message {
  id: Id;
  channel_id: Id;
  /** Whether sending it left the channel unread. Only the page that sent it is told. */
  keeps_unread?: boolean;
  guild_id?: Id;
  /** "inbound" if it was written on Discord, or else why it has no copy there. */
  bridge?: string;
  type: number;
  author: User;
  /** The character that its author posted as, as it was then. */
  character?: Character;
  content: string;
  timestamp: string;
  edited_timestamp: string | null;
  mention_everyone: boolean;
  mentions: User[];
  mention_roles: Id[];
  attachments: Attachment[];
  embeds: Embed[];
  components?: Component[];
  sticker_items?: StickerItem[];
  reactions?: Reaction[];
  /** The role that each reaction gives, if the message has a role menu. */
  /** Present in the notice that a move leaves behind. */
  moved?: { count: number; message_id: Id };
  /** Marks the system messages about encrypting a conversation. */
  encryption?: "requested" | "started";
  reaction_roles?: { emoji: Emoji; role_id: Id }[];
  /** Present on a shared page, which these roles may edit. */
  page?: { role_ids: Id[]; version_id: Id; editor_id: Id; has_coauthors: boolean };
  pinned: boolean;
  flags: number;
  nonce?: string | number;
  message_reference?: { guild_id?: Id; channel_id: Id; message_id: Id };
  referenced_message?: Message | null;
  /** The thread that started from the message, as it was when the message was loaded. */
  thread?: Channel;
  poll?: Poll;
  roll?: RollObject;
  ciphertext?: string;
  /** The result of opening `ciphertext` on this device. */
  sealed?: Sealed;
  /** The content of a forward. */
  message_snapshots?: { message: Pick<Message, "content" | "timestamp" | "edited_timestamp" | "mentions" | "attachments" | "embeds" | "flags"> }[];
  /** The application whose bot or webhook sent the message. */
  application_id?: Id;
  /** The interaction that the message answers. Commands have a `name`. */
  interaction_metadata?: { id: Id; type: number; user: User; name?: string; command_type?: number; original_response_message_id?: Id; triggering_interaction_metadata?: { name?: string; command_type?: number } };
  /** People in the call that the message is about, and the time of its end. */
  call?: { participants: Id[]; ended_timestamp: string | null };
}

export type Status = "online" | "idle" | "dnd" | "offline";

/** Something that a person does, such as a custom status. Type 4 is a custom status, with its text in `state`. */
export interface Activity {
  type: number;
  name?: string;
  details?: string;
  timestamps?: { start: number };
  state?: string | null;
  emoji?: { id?: Id | null; name: string | null; animated?: boolean } | null;
}

/** The custom status in the person's settings. */
export interface CustomStatus {
  text: string | null;
  emoji_id: Id | null;
  emoji_name: string | null;
  expires_at: string | null;
}

export interface Presence {
  user: { id: Id };
  status: Status;
  activities?: Activity[];
  guild_id?: Id;
}

export interface ReadState {
  id: Id;
  last_message_id: Id;
  mention_count: number;
}

export const RelationshipType = { FRIEND: 1, BLOCKED: 2, INCOMING: 3, OUTGOING: 4 } as const;

export interface Relationship {
  id: Id;
  type: number;
  nickname: string | null;
  user?: User;
}

export interface Invite {
  guild_scheduled_event?: import("../community/planned.ts").Planned;
  code: string;
  guild: { id: Id; name: string; icon: string | null; description: string | null; vanity_url_code?: string | null };
  /** Null for a vanity address, if newcomers see no channel. */
  channel: { id: Id; name: string } | null;
  flags?: number;
  roles?: { id: Id; name: string }[];
  new_member?: boolean;
  temporary?: boolean;
  /** Set by the client if the person must ask to join first. */
  applying?: boolean;
  inviter?: User;
  expires_at: string | null;
  approximate_member_count?: number;
  approximate_presence_count?: number;
  uses?: number;
  max_uses?: number;
  /** True while the inviter is sanctioned. */
  paused?: boolean;
}

/** Discord's IS_GUEST_INVITE. */
export const GUEST_LINK_FLAG = 1;

export const isGuestLink = (invite: Invite): boolean => Boolean((invite.flags ?? 0) & GUEST_LINK_FLAG);

export interface AuthSession {
  id_hash: string;
  approx_last_used_time: string;
  logged_in_at: string;
  client_info: { os: string | null; platform: string | null };
}

export interface NotificationSettings {
  guild_id: Id | null;
  muted: boolean;
  message_notifications: number;
  suppress_everyone: boolean;
  suppress_roles: boolean;
  mobile_push?: boolean;
  hide_muted_channels?: boolean;
  mute_scheduled_events?: boolean;
  mute_config?: MuteConfig | null;
  channel_overrides: { channel_id: Id; muted: boolean; message_notifications: number; mute_config?: MuteConfig | null }[];
}

/** The end of a mute, or null if it lasts until the person ends it. */
export interface MuteConfig {
  end_time: string | null;
}

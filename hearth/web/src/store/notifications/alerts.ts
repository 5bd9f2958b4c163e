// Decides which new messages an open page notifies of. The server has the same rules for people who are away.
import { createSignal } from "solid-js";
import { createStore, reconcile } from "solid-js/store";
import { hasKeyword, isQuiet, keywordTexts, type QuietHours } from "../../core/notifications/quiet.ts";
import { isThread } from "../../core/threads/threads.ts";
import { type Id, type Message, MessageFlag } from "../../core/api/types.ts";
import { channels, isPrivate } from "../guilds/channels.ts";
import { guilds, memberOf } from "../guilds/guilds.ts";
import { Level, levelOf, mutedChannel, suppressed } from "./notify.ts";
import { isBlocked } from "../users/relationships.ts";
import { myId } from "../users/session.ts";
import { statusOf } from "../users/users.ts";

export type Digest = "hourly" | "daily" | "never";

/** The person's notification preferences, the same on all devices. */
export interface Preferences {
  keywords: string[];
  /** Seconds until a person who is away is notified of messages that don't mention them. */
  delay_s: number;
  quiet_hours: QuietHours[];
  time_zone: string;
  /** People who notify during quiet hours too. */
  allowed_user_ids: Id[];
  /** Whether notifications have the text of the message. */
  show_text: boolean;
  mail: Digest;
}

const STANDARD: Preferences = {
  keywords: [], delay_s: 60, quiet_hours: [], time_zone: "UTC", allowed_user_ids: [], show_text: true, mail: "hourly",
};

const [preferences, setPreferences] = createStore<Preferences>({ ...STANDARD });
export { preferences };

const [changes, setChanges] = createSignal(0);
/** Return how often the preferences were set. */
export const preferenceChanges = changes;

export function notePreferences(next: Preferences): void {
  setPreferences(reconcile(next));
  setChanges((count) => count + 1);
}

/** Messages that the server writes about a call; the call itself rings. */
const CALL = 3;

/** Return whether notifications are held back now: do not disturb, or quiet hours for this person. */
export function isHeldBack(authorId: Id, wallMs: number): boolean {
  if (statusOf(myId()) === "dnd") return true;
  return !preferences.allowed_user_ids.includes(authorId) && isQuiet(preferences.quiet_hours, preferences.time_zone, wallMs);
}

/** Return whether a message is plain, a reply or a command's response, as opposed to a system message. */
export const isUserMessage = (message: Message): boolean => [0, 19, 20, 23].includes(message.type);

/** Return whether a user or bot wrote one of the person's keywords. */
export function hasOwnKeyword(message: Message): boolean {
  return preferences.keywords.length > 0 && isUserMessage(message) && keywordTexts(message).some((text) => hasKeyword(text, preferences.keywords));
}

/** Return why a message notifies the person: it is for them, or they want all messages. Null: it doesn't. */
export function alertOf(message: Message, wallMs: number): "mention" | "message" | null {
  const channel = channels[message.channel_id];
  const author = message.author.id;
  if (!channel || author === myId() || isBlocked(author) || message.type === CALL) return null;
  if (message.flags & MessageFlag.SILENT || mutedChannel(channel) || isHeldBack(author, wallMs)) return null;
  const guildId = channel.guild_id;
  const level = levelOf(channel, guilds[guildId ?? ""]?.default_message_notifications ?? Level.ALL);
  if (level === Level.NOTHING) return null;
  if (message.mentions.some((user) => user.id === myId())) return "mention";
  if (isPrivate(channel)) return level === Level.ALL ? "mention" : null;
  const held = memberOf(guildId, myId())?.roles ?? [];
  if (message.mention_roles.some((id) => held.includes(id)) && !suppressed(guildId, "roles")) return "mention";
  if (hasOwnKeyword(message)) return "mention";
  // The first message of a post has its ID, and is news for the whole forum.
  if (isThread(channel) && !channel.member && message.id !== channel.id) return null;
  if (message.mention_everyone && !suppressed(guildId, "everyone")) return "mention";
  return level === Level.ALL ? "message" : null;
}

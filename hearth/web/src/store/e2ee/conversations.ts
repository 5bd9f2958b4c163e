// Facts about encrypted conversations that the page shows. No cryptography loads with this file.
import { createdMs, sentMs } from "../../core/api/snowflake.ts";
import { type Channel, ChannelType, type Id, type Message } from "../../core/api/types.ts";
import { isMember, isSameCard, judgeSigner } from "../../core/e2ee/contacts.ts";
import type { Card } from "../../core/e2ee/types.ts";
import { channels, isPrivate } from "../guilds/channels.ts";
import { serverConfig } from "../shell/serverConfig.ts";
import { dmLockOf } from "../users/dmLocks.ts";
import { myId } from "../users/session.ts";
import { users } from "../users/users.ts";
import { isEncrypted, keyState, keyStatus, reviews } from "./keys.ts";

/** A signed time that is further from the server's is shown. */
const MAX_SKEW_MS = 5 * 60_000;

/** Return whether to offer encryption for a plain conversation. */
export function canEncrypt(channel: Channel | undefined): boolean {
  if (!channel || !isPrivate(channel) || !serverConfig().encrypted_dms) return false;
  const hasBot = channel.recipient_ids?.some((id) => users[id]?.bot);
  return !hasBot && !dmLockOf(channel) && !isEncrypted(channel.id);
}

/** Return whether this device has no key at all for an encrypted conversation. */
export const isLockedOut = (channelId: Id): boolean => isEncrypted(channelId) && !keyState().dmKey;

/** Return whether this device has a key with which it can send. */
export const hasCurrentKey = (): boolean => Boolean(keyState().dmKey) && (keyStatus() ?? "ready") === "ready";

export const hasQuestions = (channelId: Id): boolean => isEncrypted(channelId) && Boolean(reviews[channelId]?.questions.length);

/** Return whether somebody is or was a member. The server names people, so any other author could pass for one. */
function hasBelonged(channelId: Id, user: Id): boolean {
  const { contacts } = keyState();
  if (user === myId() || isMember(contacts, channelId, user)) return true;
  return channels[channelId]?.type === ChannelType.GROUP_DM && Boolean(contacts.conversations[channelId]?.members[user]);
}

/** Return why an opened message may not be its author's, or may have had other readers. */
export function doubtAbout(message: Message): "unaccepted" | "retired" | "roster" | null {
  if (message.sealed?.status !== "open") return null;
  if (!hasBelonged(message.channel_id, message.author.id)) return "unaccepted";
  const { key, at, roster } = message.sealed.body;
  // A thief of a retired key chooses the signed time, so the server's counts too, and the ID, which orders the timeline.
  const latestMs = Math.max(at, sentMs(message), createdMs(message.id), Date.parse(message.edited_timestamp ?? "") || 0);
  const doubt = judgeSigner(keyState().contacts, message.author.id, key, latestMs);
  return doubt ?? (reviews[message.channel_id]?.rosters.some(({ hash }) => hash === roster) ? null : "roster");
}

/** Return a message's flag for the places that show one line of it, and don't wait for a review. */
export function previewFlag(message: Message): "plain" | "unaccepted" | "retired" | null {
  if (!isEncrypted(message.channel_id)) return null;
  if (!message.sealed) return "plain";
  // The keys of a new conversation are trusted when it's first opened.
  const doubt = message.channel_id in keyState().contacts.conversations ? doubtAbout(message) : null;
  return doubt === "roster" ? null : doubt;
}

/** Return the time that the author has signed, if the server shows another one. */
export function differingTime(message: Message): number | undefined {
  if (message.sealed?.status !== "open") return undefined;
  const { at } = message.sealed.body;
  return Math.abs(at - sentMs(message)) > MAX_SKEW_MS ? at : undefined;
}

/** Return the likely reason for a conversation's locked messages, which don't name their readers. */
export function lockReason(channelId: Id): "otherKey" | "absent" | "unknown" {
  const ownCards = reviews[channelId]?.rosters.map(({ members }) => members.find(({ user }) => user === myId())) ?? [];
  const isHeld = (card: Card) => keyState().contacts.cards[myId()]?.some((held) => isSameCard(held, card));
  if (ownCards.some((card) => card && !isHeld(card))) return "otherKey";
  return channels[channelId]?.type === ChannelType.GROUP_DM && ownCards.includes(undefined) ? "absent" : "unknown";
}

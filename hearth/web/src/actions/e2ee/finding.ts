// Finds the messages of encrypted conversations in a response or an event, wherever the server claims they belong.
import { unwrap } from "solid-js/store";
import type { Id, Message } from "../../core/api/types.ts";
import { isEncrypted, noteCiphertext } from "../../store/e2ee/keys.ts";
import { forget, messages } from "../../store/messages/messages.ts";

/** A message, or a scheduled one, as the server sent it. It's changed in place. */
export interface Found {
  message: Message;
  isScheduled: boolean;
}

/** The conversation of each message that was found. Quotes and lists have messages that the store lacks. */
const owners = new Map<Id, Id>();

/** Return the encrypted conversation that has a message. The server must not move that to a plain one. */
export function conversationWith(id: Id): Id | undefined {
  const channel = owners.get(id) ?? unwrap(messages)[id]?.channel_id;
  return channel && isEncrypted(channel) ? channel : undefined;
}

function claim(message: Message, owner: Id): void {
  message.channel_id = owner;
  owners.set(message.id, owner);
  // A message that was planted elsewhere under this ID would be shown in its place.
  const stored = unwrap(messages)[message.id];
  if (stored && stored.channel_id !== owner) forget([message.id]);
}

/** Remove the content from a part of a message of an encrypted conversation, because a part has no signature. */
export function stripPart(part: Message | null): void {
  if (!part?.id || part.author) return;
  const owner = conversationWith(part.id) ?? part.channel_id;
  if (!isEncrypted(owner)) return;
  for (const field of Object.keys(part)) if (!["id", "pinned", "call"].includes(field)) delete part[field as keyof Message];
  claim(part, owner);
}

/** Return the messages that need opening or checking, each quote before its reply. `within` is an encrypted conversation. */
export function findMessages(data: unknown, isScheduled: boolean, within?: Id): Found[] {
  if (typeof data !== "object" || data === null) return [];
  const message = data as Message;
  if (message.ciphertext) noteCiphertext(within ?? message.channel_id);
  const channel = within ?? (message.channel_id && isEncrypted(message.channel_id) ? message.channel_id : undefined);
  const isMessage = isScheduled ? "channel_id" in data : "author" in data;
  const owner = channel ?? (isMessage && !isScheduled ? conversationWith(message.id) : undefined);
  // Only this device can say that it has opened a message.
  if ("sealed" in message) delete message.sealed;
  // A list can pose as a plain message, so the fields of those are searched too.
  if (!isMessage || !owner) return Object.values(data).flatMap((item) => findMessages(item, isScheduled, channel));
  if (!isScheduled) claim(message, owner);
  return [...findMessages(message.referenced_message, false, owner), { message, isScheduled }];
}

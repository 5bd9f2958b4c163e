// The open reply and the open edit of each channel. Like drafts, they wait while the user is elsewhere.
import { createEffect, createRoot, createSignal, on } from "solid-js";
import type { Id, Message } from "../../core/api/types.ts";
import { myId, session } from "../users/session.ts";
import { keep, readAll, watchOtherTabs } from "../shell/kept.ts";
import { learn, users } from "../users/users.ts";

/** The stored part of a message that gets a reply. Its text must not outlive its deletion. */
export type ReplyTarget = Pick<Message, "id" | "channel_id" | "author" | "character">;
type Reply = { message: ReplyTarget; ping: boolean } | null;

const storagePrefix = () => `reply.${myId()}.`;
const [replies, setReplies] = createSignal<Record<Id, Reply>>({});
const [edits, setEdits] = createSignal<Record<Id, Id | null>>({});

export const replyingTo = (channelId: Id): ReplyTarget | null => replies()[channelId]?.message ?? null;
export const replyPings = (channelId: Id): boolean => replies()[channelId]?.ping ?? true;
export const editing = (channelId: Id): Id | null => edits()[channelId] ?? null;
export const isEditing = (): boolean => Object.values(edits()).some(Boolean);

function showReply(channelId: Id, reply: Reply): void {
  if (reply && !users[reply.message.author.id]) learn(reply.message.author);
  setReplies((previous) => ({ ...previous, [channelId]: reply }));
}

export function setReplyingTo(channelId: Id, message: ReplyTarget | null, ping = true): void {
  const reply = message && {
    message: { id: message.id, channel_id: message.channel_id, author: message.author, character: message.character },
    ping,
  };
  showReply(channelId, reply);
  keep(storagePrefix() + channelId, reply);
}

watchOtherTabs(storagePrefix, showReply);

export function setEditing(channelId: Id, messageId: Id | null): void {
  setEdits((previous) => ({ ...previous, [channelId]: messageId }));
}

createRoot(() => {
  createEffect(
    on([storagePrefix, () => session.phase], ([prefix, phase]) => {
      if (phase !== "out") for (const [channelId, reply] of Object.entries(readAll<Reply>(prefix))) showReply(channelId, reply);
    }),
  );
  createEffect(() => {
    if (session.phase !== "out") return;
    setReplies({});
    setEdits({});
  });
});

// The open reply and the open edit of each channel. Like drafts, they wait while the user is elsewhere.
import { createEffect, createRoot, createSignal } from "solid-js";
import type { Id, Message } from "../../core/api/types.ts";
import { session } from "../users/session.ts";

const [replies, setReplies] = createSignal<Record<Id, { message: Message | null; ping: boolean }>>({});
const [edits, setEdits] = createSignal<Record<Id, Id | null>>({});

export const replyingTo = (channelId: Id): Message | null => replies()[channelId]?.message ?? null;
export const replyPings = (channelId: Id): boolean => replies()[channelId]?.ping ?? true;
export const editing = (channelId: Id): Id | null => edits()[channelId] ?? null;

export function setReplyingTo(channelId: Id, message: Message | null, ping = true): void {
  setReplies((previous) => ({ ...previous, [channelId]: { message, ping } }));
}

export function setEditing(channelId: Id, messageId: Id | null): void {
  setEdits((previous) => ({ ...previous, [channelId]: messageId }));
}

createRoot(() => {
  createEffect(() => {
    if (session.phase !== "out") return;
    setReplies({});
    setEdits({});
  });
});

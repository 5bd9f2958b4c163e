// The messages that the user has selected to delete or forward. One conversation at a time has a selection.
import { createSignal } from "solid-js";
import { compare } from "../../core/api/snowflake.ts";
import type { Id, Message } from "../../core/api/types.ts";
import { messages } from "./messages.ts";

const [selectingIn, setSelectingIn] = createSignal<Id>();
/** It holds the messages themselves, because the store drops those that the user scrolls far away from. */
const [selected, setSelected] = createSignal(new Map<Id, Message>());

/** The message that was toggled last, where a range starts. */
export const [anchor, setAnchor] = createSignal<Id>("0");

export const isSelecting = (channelId: Id): boolean => selectingIn() === channelId;
export const isSelected = (id: Id): boolean => selected().has(id);

/** Return the selected messages, the oldest first. */
export const selectedMessages = (): Message[] =>
  [...selected().values()].map((message) => messages[message.id] ?? message).toSorted((a, b) => compare(a.id, b.id));

export function setSelection(list: Message[]): void {
  setSelected(new Map(list.map((message) => [message.id, message])));
}

export function startSelection(message: Message): void {
  setSelection([message]);
  setAnchor(message.id);
  setSelectingIn(message.channel_id);
}

export function endSelection(channelId: Id): void {
  if (!isSelecting(channelId)) return;
  setSelectingIn(undefined);
  setSelection([]);
}

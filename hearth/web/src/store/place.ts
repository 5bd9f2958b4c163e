// The channel on screen, and what is open around it.
import { createSignal } from "solid-js";
import type { Id, Message } from "../core/types.ts";

export interface Place {
  /** "@me" for DMs and friends. */
  guild: Id | "@me" | null;
  channel: Id | null;
  message: Id | null;
}

const [place, setPlace] = createSignal<Place>({ guild: null, channel: null, message: null });
export { place, setPlace };

const left = new Set<Id>();

/** Note that the person deletes or leaves a channel or community: its disappearance needs no explanation. */
export function leaving(id: Id): void {
  left.add(id);
}

/** Return whether the person deleted or left a channel or community here. */
export function hasLeft(id: Id): boolean {
  return left.has(id);
}

/** The message that the composer replies to. */
export const [replyingTo, setReplyingTo] = createSignal<Message | null>(null);
/** The message that is being edited. */
export const [editing, setEditing] = createSignal<Id | null>(null);
/** The pane that lies over the messages on small screens. */
export const [pane, setPane] = createSignal<"none" | "nav" | "members">("none");
/** Whether a voice channel shows its chat. */
export const [chatting, setChatting] = createSignal(false);
/** The panel beside the messages. */
export const [panel, setPanel] = createSignal<"none" | "pins" | "inbox" | "search" | "threads">("none");

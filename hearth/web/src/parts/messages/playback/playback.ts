// The current playback. Its element belongs to no view, so it outlives the message's row.
import { batch, createSignal } from "solid-js";
import type { Message } from "../../../core/api/types.ts";

export interface Playback {
  element: HTMLMediaElement | HTMLIFrameElement;
  /** The file or link that plays, as `sourceOf` names it. */
  source: string;
  title: string;
  /** The duration, for recordings that don't state theirs. */
  seconds?: number;
  /** Without a message, a playback ends with its view. */
  message?: Message;
}

const [playback, setPlayback] = createSignal<Playback>();
export { playback };

/** The slot that shows the playback. Without one, the mini player does. */
export const [activeSlot, setActiveSlot] = createSignal<HTMLElement>();

/** The modal page that shows the mini player, which would otherwise be behind it. */
export const [playerHost, setPlayerHost] = createSignal<HTMLElement>();

let dockElement: HTMLElement | undefined;

/** Return the element that holds a playback without a slot. Browsers pause media that leave the document. */
export function dock(): HTMLElement {
  dockElement ??= document.createElement("div");
  if (!dockElement.isConnected) {
    dockElement.hidden = true;
    document.body.append(dockElement);
  }
  return dockElement;
}

/** Return the part of a URL that stays the same when the server signs it again. */
export const sourceOf = (url: string): string => /\/attachments\/\d+\/\d+\//.exec(url)?.[0] ?? url;

/** Move an element without interrupting it. Older browsers would reload a frame, so there it stays where it is. */
export function moveInto(parent: HTMLElement, element: HTMLElement): void {
  if (element.parentNode === parent) return;
  if (parent.moveBefore && parent.isConnected && element.isConnected) parent.moveBefore(element, null);
  else if (!(element instanceof HTMLIFrameElement)) parent.append(element);
}

/** Replace the current playback, because only one thing plays at a time. */
export function startPlayback(next: Playback, slot: HTMLElement): void {
  batch(() => {
    stopPlayback();
    setPlayback(next);
    setActiveSlot(slot);
  });
}

/** Unload an element that has left the page. Otherwise, a headset or the lock screen could resume it unseen. */
function unloadIfOrphaned(element: HTMLMediaElement): void {
  if (element.isConnected) return;
  element.preload = "none";
  element.load();
}

export function stopPlayback(): void {
  const element = playback()?.element;
  if (element instanceof HTMLMediaElement) {
    element.pause();
    queueMicrotask(() => unloadIfOrphaned(element));
  }
  if (element instanceof HTMLIFrameElement || element?.parentNode === dockElement) element?.remove();
  batch(() => {
    setPlayback();
    setActiveSlot();
  });
}

// A player's place in a message. Every player uses one, which lends its element to the mini player while it's out of view.
import {
  type Accessor,
  createComputed,
  createContext,
  createEffect,
  createMemo,
  createSignal,
  on,
  onCleanup,
  untrack,
  useContext,
} from "solid-js";
import type { Message } from "../../../core/api/types.ts";
import { isPageCovered } from "../../../ui/cover.ts";
import { useShown } from "../../../ui/keepAlive.tsx";
import { topPage } from "../../shell/pages.ts";
import { viewing } from "../media/viewer.ts";
import {
  activeSlot,
  dock,
  moveInto,
  type Playback,
  playback,
  setActiveSlot,
  sourceOf,
  startPlayback,
  stopPlayback,
} from "./playback.ts";

/** A smaller part of a player shows neither its controls nor its picture. */
const MIN_VISIBLE_SHARE = 0.25;

/** The message that the players below belong to. */
export const MessageContext = createContext<Accessor<Message | undefined>>(() => undefined);

interface Options {
  url: string;
  title: string;
  seconds?: number;
  /** The element that the slot shows unless another one already plays the same file. */
  own?: HTMLMediaElement;
}

interface Slot {
  container: HTMLElement;
  /** The playback of this slot's file, wherever it was started. */
  current: Accessor<Playback | undefined>;
  /** Start a playback with an element that reports no events. */
  start: (element: Playback["element"]) => void;
}

export function createSlot({ url, title, seconds, own }: Options): Slot {
  const message = useContext(MessageContext);
  const source = sourceOf(url);
  const container = document.createElement("div");
  const current = createMemo(() => {
    const now = playback();
    return now?.source === source && now.message?.id === message()?.id ? now : undefined;
  });

  function start(element: Playback["element"]): void {
    if (playback()?.element === element) return;
    if (!element.parentNode) container.append(element);
    startPlayback({ element, source, title, seconds, message: message() }, container);
  }

  const onPlay = () => own && start(own);
  if (own) container.append(own);
  own?.addEventListener("play", onPlay);
  onCleanup(() => own?.removeEventListener("play", onPlay));
  createEffect(on(current, (now) => now && follow(now, container, own)));
  return { container, current, start };
}

function isFullScreen(element: HTMLElement): boolean {
  if (!isPageCovered()) return false;
  return (
    document.fullscreenElement === element || ("webkitDisplayingFullscreen" in element && !!element.webkitDisplayingFullscreen)
  );
}

function isCovered(slot: HTMLElement): boolean {
  // `inert` follows the top page.
  topPage();
  return viewing() ? !slot.closest("dialog") : slot.closest("[inert]") !== null;
}

/** Show a playback in a slot whenever that is in view, until the playback or the slot ends. */
function follow(now: Playback, slot: HTMLElement, own: HTMLMediaElement | undefined): void {
  const { element } = now;
  if (!now.message) {
    onCleanup(() => untrack(playback) === now && stopPlayback());
    return;
  }
  const isShown = useShown();
  const [isOnScreen, setOnScreen] = createSignal(activeSlot() === slot);
  let heightPx = 0;
  function measure(entries: IntersectionObserverEntry[]): void {
    for (const entry of entries) {
      heightPx = entry.boundingClientRect.height;
      setOnScreen(entry.intersectionRatio >= MIN_VISIBLE_SHARE);
    }
  }
  const observer = new IntersectionObserver(measure, { threshold: MIN_VISIBLE_SHARE });
  observer.observe(slot);

  function take(): void {
    if (own !== element) own?.remove();
    moveInto(slot, element);
    slot.style.minHeight = "";
    setActiveSlot(slot);
  }
  function leave(): void {
    if (untrack(activeSlot) !== slot) return;
    // The timeline must not shift.
    if (own === element) slot.style.minHeight = `${heightPx}px`;
    moveInto(dock(), element);
    setActiveSlot();
  }
  function restoreOwn(): void {
    if (own && own.parentNode !== slot) slot.append(own);
  }

  // A hidden view may leave the document before effects run.
  createComputed(() => isShown() || leave());
  createEffect(() => {
    const isActive = activeSlot() === slot;
    if (isFullScreen(element)) return;
    if (!isOnScreen() || !isShown() || isCovered(slot)) leave();
    // The element's own slot has nothing else to show, so it comes first.
    else if (!isActive && (!activeSlot() || own === element)) take();
  });
  createEffect(() => activeSlot() !== slot && own !== element && restoreOwn());
  onCleanup(() => {
    observer.disconnect();
    if (untrack(playback) === now) {
      leave();
      if (slot.contains(element)) stopPlayback();
      return;
    }
    if (own && own !== element && element instanceof HTMLMediaElement) {
      own.currentTime = element.ended ? 0 : element.currentTime;
      if (element.parentNode === slot) element.remove();
    }
    restoreOwn();
    slot.style.minHeight = "";
  });
}

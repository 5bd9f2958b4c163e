// Lets a call cover the screen. The whole document enters full screen, so that menus and dialogs keep working.
import { createEffect, createSignal, onCleanup } from "solid-js";
import { backCloses } from "../../ui/back.ts";
import { coverPage } from "../../ui/cover.ts";
import { media } from "../../ui/media.ts";
import { OPEN } from "../../ui/open.ts";

const MAX_PHONE_WIDTH_PX = 500;
const wideTouchScreen = media("(pointer: coarse) and (min-width: 560px) and (max-height: 500px)");

/** The size of the screen tells a phone from a tablet whose keyboard is open. */
export const isLandscapePhone = (): boolean =>
  wideTouchScreen() && Math.min(screen.width, screen.height) <= MAX_PHONE_WIDTH_PX;

/** If the browser refuses or lacks the Fullscreen API, as on iPhones, the call still fills the window. */
export function createFullScreen() {
  const [active, setActive] = createSignal(false);
  const exit = () => {
    if (active() && document.fullscreenElement) document.exitFullscreen().catch(() => {});
    setActive(false);
  };
  const enter = () => {
    if (document.fullscreenEnabled) document.documentElement.requestFullscreen().catch(() => {});
    setActive(true);
  };
  const exitOnEscape = (event: KeyboardEvent) => {
    if (event.key !== "Escape" || !active() || document.querySelector(OPEN)) return;
    event.stopPropagation();
    exit();
  };
  const controller = new AbortController();
  const { signal } = controller;
  document.addEventListener("fullscreenchange", () => document.fullscreenElement ?? setActive(false), { signal });
  addEventListener("keydown", exitOnEscape, { signal, capture: true });
  backCloses(active, exit);
  onCleanup(() => {
    controller.abort();
    exit();
  });
  return { active, exit, toggle: () => (active() ? exit() : enter()) };
}

/** While `cover` returns an element, the page behind it is inert and counts as unseen. */
export function makeBackgroundInert(cover: () => HTMLElement | undefined): void {
  coverPage(() => cover() !== undefined);
  createEffect(() => {
    for (let element = cover(); element?.parentElement && element !== document.body; element = element.parentElement) {
      for (const sibling of element.parentElement.children) {
        if (sibling === element || sibling.matches("dialog, [popover], [inert]")) continue;
        sibling.setAttribute("inert", "");
        onCleanup(() => sibling.removeAttribute("inert"));
      }
    }
  });
}

// Puts the keyboard focus where the user continues, and keeps the open channel's row in view.
import { createEffect, createMemo, on } from "solid-js";
import { talkKeys } from "../../../actions/voice/voiceTalk.ts";
import { isForum } from "../../../core/threads/threads.ts";
import { common } from "../../../i18n/common.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { draft, draftOf } from "../../../store/messages/outbox.ts";
import { isAgeGated } from "../../../store/moderation/ageGate.ts";
import { chatting, place } from "../../../store/shell/place.ts";
import { session } from "../../../store/users/session.ts";
import { touch } from "../../../ui/media.ts";
import { isRestored } from "../../../ui/history/entries.ts";
import { queryAllShown, queryShown } from "../../../ui/queryShown.ts";
import { path } from "../../../ui/router.ts";
import { type Page, topPage } from "../pages.ts";

export const FIELDS = "input, textarea, select, [contenteditable]";
const FORUM_FIELD = "[data-fills] input:not([type=file])";

/** F6 puts the focus on the first of these that a region has. */
const ENTRANCES = [
  "[data-entrance]",
  '[aria-current="page"]',
  "[data-composer]",
  '[role="combobox"]',
  'article[tabindex="0"]',
  "a[href]",
  "button:enabled",
  '[tabindex="0"]',
];

/** Return the codes of the push-to-talk keys in use that a focused field would type instead. */
export const printableTalkKeys = (): string[] => talkKeys().filter((code) => !/^(F\d|Control|Shift|Alt|Meta|Caps)/.test(code));

const visible = (parent: ParentNode, selector: string) =>
  queryAllShown(parent, selector).filter((element) => element.getClientRects().length);

/** Focus the first element that accepts the focus, trying the selectors in order. */
function focusFirst(parent: ParentNode, selectors: string[]): boolean {
  return selectors.some((selector) => {
    const element = queryShown(parent, selector);
    element?.focus();
    return element === document.activeElement;
  });
}

/** Focus the next or previous region that has anything to focus. */
export function focusNextRegion(selector: string, step: 1 | -1): void {
  const regions = visible(document, selector);
  if (step < 0) regions.reverse();
  const next = regions.findIndex((region) => region === document.activeElement?.closest(selector)) + 1;
  [...regions.slice(next), ...regions.slice(0, next)].some((region) => focusFirst(region, ENTRANCES));
}

/** Collect typed text in an invisible field, until `selector` matches or the focus moves on. */
function bufferTyping(main: HTMLElement, selector: string, deliver: (text: string) => void): void {
  const field = Object.assign(document.createElement("input"), { className: "unseen", ariaLabel: common.loading });
  const observer = new MutationObserver(() => {
    if (!queryShown(main, selector)) return;
    finish();
    focusConversation();
  });
  function finish(): void {
    observer.disconnect();
    field.removeEventListener("blur", finish);
    queueMicrotask(() => field.remove());
    deliver(field.value);
  }
  document.body.append(field);
  field.focus({ preventScroll: true });
  field.addEventListener("blur", finish);
  observer.observe(main, { childList: true, subtree: true });
}

/** Focus the page's message box or search field, or else its heading. `typed` is text that was typed ahead. */
export function focusConversation(typed = ""): void {
  const main = document.querySelector("main");
  if (!main || topPage() !== "main") return;
  const id = place().channel ?? "";
  const inForum = isForum(channels[id]);
  const deliver = (text: string) => {
    if (!text || !id) return;
    if (!inForum) return draft(id, draftOf(id) + text);
    const field = main.querySelector<HTMLInputElement>(FORUM_FIELD);
    if (!field || place().channel !== id) return;
    field.value += text;
    field.dispatchEvent(new InputEvent("input", { bubbles: true }));
  };
  // Forums and voice chats load on demand.
  const content = inForum ? FORUM_FIELD : chatting() && "[data-timeline]";
  if (content && !isAgeGated(id) && !queryShown(main, content)) {
    return bufferTyping(main, content, (text) => deliver(typed + text));
  }
  deliver(typed);
  if (
    inForum
      ? focusFirst(main, [FORUM_FIELD])
      : !printableTalkKeys().length && focusFirst(main, ["[data-edit]", "[data-composer]"])
  )
    return;
  // Never a button: the next space would join a call, or confirm the user's age.
  const heading = queryShown(main, channels[id] && isAgeGated(id) ? "[data-fills] h2" : "h1");
  if (heading) focusLabel(heading);
}

/** Focus a heading or a landmark, so that screen readers announce it. */
function focusLabel(element: HTMLElement): void {
  element.tabIndex = -1;
  element.style.outline = "none";
  element.focus({ preventScroll: true });
}

/** The element that names each page. Catch up is a dialog, which takes the focus itself. */
const LABELS: Partial<Record<Page, string>> = {
  main: "main h1",
  home: "[role=main] h1",
  members: "[data-page-name=members] aside",
  panel: "[data-page-name=panel] aside",
  outside: "h1",
};

const isUsable = (element: Element) => element !== document.body && !element.closest("[inert]") && element.checkVisibility();

/** Whenever another page comes to the top, move the focus there, unless it's still on something usable. */
export function focusTopPage(): void {
  const lastFocused = new Map<Page, HTMLElement>();
  addEventListener("focusin", ({ target }) => {
    // A field would raise the on-screen keyboard again.
    if (!(target instanceof HTMLElement) || (touch() && target.matches(FIELDS))) return;
    if (!target.closest("dialog, [data-menu], [popover]")) lastFocused.set(topPage(), target);
  });
  const loading = new MutationObserver(recover);
  function recover(): void {
    loading.disconnect();
    const selector = LABELS[topPage()];
    if (!selector) return;
    const label = queryAllShown(document, selector).find(isUsable);
    // A placeholder may have the focus until its page has loaded.
    if (!label) return loading.observe(document.body, { childList: true, subtree: true });
    if (isUsable(document.activeElement ?? document.body)) return;
    const previous = lastFocused.get(topPage());
    if (previous && isUsable(previous)) previous.focus({ preventScroll: true });
    else focusLabel(label);
  }
  createEffect(
    on([path, createMemo(topPage)], (_, before) => {
      // The browser announces the first page itself, and login forms focus their fields.
      if (before && before[0] !== "/" && session.phase === "in") queueMicrotask(recover);
      else loading.disconnect();
    }),
  );
}

/** Focus a conversation that just opened, unless that raises an on-screen keyboard or interrupts the user. */
export function focusOnArrival(): void {
  const active = document.activeElement;
  const isBusy = active?.matches(FIELDS) || active?.closest("dialog[open], [popover], [data-panel] aside");
  if (!touch() && !isBusy && !place().message && !place().thread) focusConversation();
}

/** Scroll the lists of communities and channels to their selected rows. */
export function revealSelectedRows(): void {
  requestAnimationFrame(() => {
    if (isRestored()) return;
    // A row that was just clicked must stay under the pointer.
    for (const row of visible(document, "[data-region] nav [aria-current]:not(:hover)")) {
      // Leaves room for the "Unread" pills at the list's edges.
      row.style.scrollMarginBlock = "48px";
      row.scrollIntoView({ block: "nearest" });
    }
  });
}

// Protects the text of forms that are part of a page and keep no draft. Dialogs protect their own.
import { askToDiscard } from "../Dialog.tsx";
import { holdPage, trackTyping } from "./typing.ts";

/** Ask before a link, a shortcut, Back or a reload takes away the calling component's text. */
export function protectText(hasText: () => boolean): void {
  holdPage({ hasText, ask: askToDiscard });
}

/** Protect a form that is emptied or removed once it's saved. Use this as its `ref`. */
export function protectForm(form: HTMLElement): void {
  protectText(trackTyping(form));
}

/** Return the `ref` of a protected form that Escape cancels. */
export const cancelOnEscape = (cancel: () => void) => (form: HTMLElement) => {
  const hasText = trackTyping(form);
  protectText(hasText);
  form.addEventListener("keydown", (event) => {
    if (event.key !== "Escape") return;
    event.preventDefault();
    event.stopPropagation();
    if (hasText()) askToDiscard(cancel);
    else cancel();
  });
};

// Protects the text of forms that are part of a page and keep no draft. Dialogs protect their own.
import { onCleanup } from "solid-js";
import { askToDiscard } from "../Dialog.tsx";
import { goBack } from "../router.ts";
import { holdPage, trackTyping } from "./typing.ts";

const forms = new Map<() => boolean, () => void>();

/** Call `leave`, but ask first if a form on the page has unsaved text. */
export function leaveForms(leave: () => void): void {
  if (![...forms.keys()].some((hasText) => hasText())) return leave();
  askToDiscard(() => {
    for (const release of forms.values()) release();
    leave();
  });
}

/** Ask before Back, a reload or `leaveForms` takes away the calling component's text. */
export function protectText(hasText: () => boolean): void {
  const onBack = () => leaveForms(goBack);
  forms.set(hasText, holdPage(hasText, onBack));
  onCleanup(() => forms.delete(hasText));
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

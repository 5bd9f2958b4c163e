// Notices text that would be lost with its form, and what would take the page away from it.
import { onCleanup } from "solid-js";
import { type Guard, guards } from "../router.ts";

type Field = HTMLInputElement | HTMLTextAreaElement;

/** Queries, numbers, dates and credentials are quicker to enter again than to be asked about. */
const TEXT_FIELD =
  "textarea, input:is(:not([type]), [type=text], [type=url], [type=email]):not([role=combobox], [autocomplete*=password], [autocomplete=one-time-code])";

/** Watch the text fields of a form, without those of dialogs and pickers inside it. Return whether one has new text. */
export function trackTyping(form: HTMLElement): () => boolean {
  const originals = new WeakMap<Field, string>();
  const edited = new Set<Field>();
  const fieldOf = ({ target }: Event) => {
    const field = target as Field;
    return field.matches(TEXT_FIELD) && field.closest("dialog, [popover]")?.contains(form) !== false ? field : undefined;
  };
  form.addEventListener("focusin", (event) => {
    const field = fieldOf(event);
    if (field && !edited.has(field)) originals.set(field, field.value);
  });
  form.addEventListener("input", (event) => {
    const field = fieldOf(event);
    if (field) edited.add(field);
  });
  const isNew = (field: Field) => field.isConnected && field.value.trim() && field.value !== originals.get(field);
  // `data-restored` marks text that was typed before a reload.
  return () => [...edited].some(isNew) || form.querySelector("[data-restored]") !== null;
}

/** While the calling component has text, the router consults its guard, and the browser asks before it unloads. */
export function holdPage(guard: Guard): void {
  const warn = (event: Event) => guard.hasText() && event.preventDefault();
  guards.add(guard);
  addEventListener("beforeunload", warn);
  onCleanup(() => {
    guards.delete(guard);
    removeEventListener("beforeunload", warn);
  });
}

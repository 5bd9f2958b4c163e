// Mentions and internal links lead to the page, which a modal dialog would cover.
import { follow } from "../../../ui/router.ts";

/** Close the dialog around an element, unless that would lose typed text. */
export function leaveDialog(element: Element): void {
  const dialog = element.closest("dialog:modal");
  const fields = dialog?.querySelectorAll<HTMLInputElement>("textarea, input:read-write") ?? [];
  if (![...fields].some((field) => field.value)) dialog?.dispatchEvent(new Event("cancel"));
}

/** Follow a link within the client. */
export function followInternalLink(event: MouseEvent & { currentTarget: HTMLAnchorElement }): void {
  if (event.defaultPrevented) return;
  follow(event);
  if (event.defaultPrevented) leaveDialog(event.currentTarget);
}

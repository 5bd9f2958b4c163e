// Edits a text field from a picker that stays open.

/** Run an edit that focuses its field, without opening a phone's keyboard. Afterward, `returnTo` has the focus. */
export function withoutKeyboard(edit: () => void, returnTo: HTMLElement): void {
  const fields = document.querySelectorAll("textarea:not([inputmode])");
  for (const field of fields) field.setAttribute("inputmode", "none");
  try {
    edit();
    returnTo.focus({ preventScroll: true });
  } finally {
    for (const field of fields) field.removeAttribute("inputmode");
  }
}

// Keeps a phone's keyboard open while the user taps the buttons around a text field.

/** A `mousedown` handler that leaves the focus in the textarea, unless the user presses another field or a pop-up. */
export function keepFocus(event: MouseEvent): void {
  const takesFocus = (event.target as Element).closest("input, textarea, select, dialog, [popover]");
  if (!takesFocus && document.activeElement instanceof HTMLTextAreaElement) event.preventDefault();
}

// Tells the click guards which elements are controls, and which of those may be repeated quickly.

const CONTROLS = [
  "button, a[href], summary, select, label",
  "input:is([type=checkbox], [type=radio], [type=file], [type=color])",
  "[role=option], [role=menuitem]",
].join();

/** Marks a stepper, or a group such as an emoji grid, in which each of several quick clicks is meant. */
const REPEATS = "[data-repeats]";
/** Marks a button such as Mute, which people press without looking. After a dropped click, each later one would do the opposite. */
const TOGGLE = "[data-repeats=toggle]";

export const closest = (target: EventTarget | null, selector: string): Element | null =>
  target instanceof Element ? target.closest(selector) : null;

/** Return whether a click on an element runs a command, as opposed to placing the caret or selecting words. */
export function isControl(target: EventTarget | null): boolean {
  // A text field or a slider may lie inside its label.
  return closest(target, `${CONTROLS}, input, textarea`)?.matches(CONTROLS) ?? false;
}

/** Return the stepper or group around an element, if it accepts quick repeats. */
export const repeaterOf = (target: EventTarget | null): Element | null => closest(target, REPEATS);

/** Return whether a held Enter may repeat on an element. It would leave a toggle in a random state. */
export const repeatsKeys = (target: EventTarget | null): boolean =>
  target instanceof HTMLTextAreaElement || repeaterOf(target)?.matches(TOGGLE) === false;

/** Keep an event from all handlers, and from the browser's own reaction. */
export function swallow(event: Event): void {
  event.preventDefault();
  event.stopImmediatePropagation();
}

// Whether the element with the focus was reached by keyboard.

let isLastInputKey = false;
let byKey = false;

addEventListener("keydown", () => void (isLastInputKey = true), true);
addEventListener("pointerdown", () => void (isLastInputKey = false), true);
addEventListener("focusin", () => void (byKey = isLastInputKey), true);

/**
 * Return whether a key moved the focus to where it is.
 *
 * After a click, letters that a person types are text. They are commands only after the person went to the
 * element by keyboard.
 */
export function reachedByKey(): boolean {
  return byKey;
}

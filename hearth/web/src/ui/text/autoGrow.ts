// Makes a textarea as tall as its text in browsers without `field-sizing`.
import { createEffect, on } from "solid-js";

/** Call this from the textarea's `ref`. `value` reports changes that are not typed. */
export function autoGrow(textarea: HTMLTextAreaElement, value: () => unknown): void {
  if (CSS.supports("field-sizing", "content")) return;
  const resize = () => {
    textarea.style.height = "auto";
    const borders = textarea.offsetHeight - textarea.clientHeight;
    if (textarea.scrollHeight) textarea.style.height = `${textarea.scrollHeight + borders}px`;
  };
  textarea.addEventListener("input", resize);
  // A dialog has no layout until it opens.
  createEffect(on(value, () => requestAnimationFrame(resize)));
}

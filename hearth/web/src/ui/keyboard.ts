// Keeps the page above the keyboard of iPhones, which lay it over the page. Other phones make the page smaller.

/** Smallest part of the page that a keyboard covers. Bars of the browser cover less. */
const LEAST_PX = 120;
/** A visible height below this has no room for fixed bars in dialogs. */
const SHORT_PX = 320;

const view = window.visualViewport;

/** Scroll to the focused field, which a smaller form may hide. */
function revealField(): void {
  const field = document.activeElement;
  if (view && view.scale < 1.05 && field?.matches(":read-write")) field.scrollIntoView({ block: "nearest" });
}

function fit(): void {
  // A person who zooms in sees a part of the page, without a keyboard.
  const covered = view && view.scale < 1.05 ? innerHeight - view.height : 0;
  const open = covered >= LEAST_PX;
  document.documentElement.style.setProperty("--keyboard", `${open ? Math.round(covered) : 0}px`);
  document.documentElement.toggleAttribute("data-keyboard", open);
  document.documentElement.toggleAttribute("data-short", innerHeight - covered < SHORT_PX);
  revealField();
  // The timeline keeps its end in view as it shrinks, which would push an edited message out.
  requestAnimationFrame(() => requestAnimationFrame(revealField));
  // The browser has moved the page up to show the field. The smaller page shows it by itself.
  if (open) scrollTo(0, 0);
}

view?.addEventListener("resize", fit);

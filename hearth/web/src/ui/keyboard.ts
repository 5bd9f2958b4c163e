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

/** Return the height that the keyboard covers. WebKit's `innerHeight` shrinks as iOS pushes the page up. */
function coveredPx(): number {
  // A person who zooms in sees a part of the page, without a keyboard.
  return view && view.scale < 1.05 ? pageHeight() - view.height : 0;
}

/** `clientHeight` leaves out the room that Safari gains by hiding its bars. */
const pageHeight = () => Math.max(document.documentElement.clientHeight, innerHeight);

/** Undo the scrolling by which iOS reveals a field. It can come before or after the resize, and outlast the keyboard. */
function unscroll(): void {
  if (view && view.scale < 1.05 && (scrollY || view.offsetTop)) scrollTo(0, 0);
}

/** The greatest height of the window at its current width, which is the one without a keyboard. */
let tallest = { width: innerWidth, height: innerHeight };
let lastKeyboard = 0;
let standIn: string | undefined;

/** Return the height of the open keyboard, on any phone. */
export function keyboardPx(): number {
  const missing = view && view.scale < 1.05 ? tallest.height - view.height : 0;
  return missing >= LEAST_PX ? missing : 0;
}

/** Return the height that the keyboard last had in this orientation, or 0. */
export const lastKeyboardPx = (): number => lastKeyboard;

function measure(): void {
  if (tallest.width !== innerWidth) lastKeyboard = 0;
  if (tallest.width !== innerWidth || tallest.height < pageHeight()) tallest = { width: innerWidth, height: pageHeight() };
  if (keyboardPx() && document.activeElement?.matches(":read-write")) lastKeyboard = keyboardPx();
}

/** Keep the page clear of a panel, as if that were a keyboard. `height` is CSS, and includes the keyboard's `--covered`. */
export function standInForKeyboard(height: string | undefined): void {
  standIn = height;
  fit();
}

function fit(): void {
  const root = document.documentElement;
  measure();
  const covered = coveredPx();
  const open = covered >= LEAST_PX;
  const wasOpen = root.hasAttribute("data-keyboard");
  const keyboard = `${open ? Math.round(covered) : 0}px`;
  root.style.setProperty("--covered", keyboard);
  root.style.setProperty("--keyboard", standIn ?? keyboard);
  root.toggleAttribute("data-keyboard", open || standIn !== undefined);
  root.toggleAttribute("data-stand-in", standIn !== undefined);
  root.toggleAttribute("data-short", pageHeight() - covered < SHORT_PX);
  revealField();
  // The timeline keeps its end in view as it shrinks, which would push an edited message out.
  requestAnimationFrame(() => requestAnimationFrame(revealField));
  if (open || wasOpen) unscroll();
}

/** Fit the page again if a keyboard is or was open. */
function refit(): void {
  if (coveredPx() >= LEAST_PX || document.documentElement.hasAttribute("data-keyboard")) fit();
}

view?.addEventListener("resize", fit);
view?.addEventListener("scroll", refit);
// The keyboard can close while the page is suspended.
document.addEventListener("visibilitychange", refit);

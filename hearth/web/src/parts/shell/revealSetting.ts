// Scrolls to the setting that a search has found, and highlights it.
import { navigate, path } from "../../ui/router.ts";

/** The page's code and data may still be loading. A label in a closed editor never appears. */
const TIMEOUT_MS = 5000;
const POLL_MS = 100;
const HIGHLIGHT_MS = 2500;
const LABELS = "h2, h3, label, label span, legend, summary, button, option";

function findLabel(text: string): HTMLElement | undefined {
  const page = document.querySelector(":modal") ?? document.querySelector("main");
  const matches = [...(page?.querySelectorAll<HTMLElement>(LABELS) ?? [])].filter((one) => one.textContent.trim() === text);
  const match = matches.find((one) => !one.matches("h2, h3")) ?? matches[0];
  return match?.closest<HTMLElement>("select, label") ?? match;
}

function highlight(label: HTMLElement): void {
  label.closest("details")?.setAttribute("open", "");
  label.scrollIntoView({ block: "center" });
  label.dataset.found = "";
  setTimeout(() => delete label.dataset.found, HIGHLIGHT_MS);
  // The control doesn't get the focus: the Enter that chose the result could press it, and a phone's keyboard would cover it.
  const anchor = label.matches("button, select, summary") ? label.parentElement : label;
  anchor?.setAttribute("tabindex", "-1");
  anchor?.focus({ preventScroll: true });
}

let timer: ReturnType<typeof setInterval> | undefined;

/** Call this after opening the page. */
export function revealSetting(text: string): void {
  const deadline = performance.now() + TIMEOUT_MS;
  // The address bar lags behind while the search box leaves the history.
  let opened = path();
  clearInterval(timer);
  timer = setInterval(() => {
    const label = findLabel(text);
    // A phone shows each part of a long page at an address of its own.
    const part = label?.closest<HTMLElement>("[hidden][data-path]")?.dataset.path;
    if (performance.now() > deadline || path() !== opened) {
      clearInterval(timer);
    } else if (part) {
      opened = part;
      navigate(part, { replace: true });
    } else if (label) {
      clearInterval(timer);
      highlight(label);
    }
  }, POLL_MS);
}

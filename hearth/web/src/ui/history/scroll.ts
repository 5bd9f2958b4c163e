// Saves the position of every scrolled list with the history entry. A list is recognized by its first class.
import { isRestored, keepInEntry } from "./entries.ts";

/** Popups don't come back, and a timeline saves a message instead of an offset. */
const EXCLUDED = "dialog, [popover], textarea, [aria-hidden], [data-timeline]";
/** How long a list may take to appear or grow. */
const LOAD_TIMEOUT_MS = 15_000;
/** A restored list is watched until it has kept its height for this long. */
const SETTLE_MS = 1000;

type Position = [className: string, nth: number, top: number];

const scrolled = new Set<Element>();
/** The positions that their lists are still too short for. */
const unreached = new Set<Position>();
let generation = 0;

const listsOf = (className: string) => [...document.getElementsByClassName(className)].filter((list) => list.checkVisibility());

function scrolledLists(): Element[] {
  for (const list of scrolled) if (!list.isConnected) scrolled.delete(list);
  return [...scrolled].filter((list) => list.checkVisibility() && list.scrollTop);
}

function capture(): Position[] {
  const positions = [...unreached];
  for (const list of scrolledLists()) {
    const className = list.classList[0] ?? "";
    if (![...unreached].some(([name]) => name === className)) {
      positions.push([className, listsOf(className).indexOf(list), list.scrollTop]);
    }
  }
  return positions;
}

function stop(): void {
  generation++;
  unreached.clear();
}

/** Scroll a list to a position each time that it changes its height, and load further pages if it's too short. */
function pursue(position: Position): void {
  const [className, nth, top] = position;
  const started = generation;
  let deadline = performance.now() + LOAD_TIMEOUT_MS;
  let lastRange: number | undefined;
  /** A page that fails to load is requested only once. */
  let requestedAt: number | undefined;
  const step = () => {
    if (started !== generation) return;
    if (!isRestored()) return stop();
    const list = listsOf(className)[nth];
    const range = list && list.scrollHeight - list.clientHeight;
    if (list && range !== lastRange) {
      list.scrollTop = top;
      const isShort = list.scrollTop < top - 1;
      if (!isShort) unreached.delete(position);
      else if (range !== requestedAt) {
        const more = list.querySelector<HTMLElement>("[data-more]");
        if (more) requestedAt = range;
        more?.click();
      }
      deadline = performance.now() + (isShort ? LOAD_TIMEOUT_MS : SETTLE_MS);
    }
    lastRange = range;
    if (performance.now() < deadline) requestAnimationFrame(step);
    else unreached.delete(position);
  };
  unreached.add(position);
  requestAnimationFrame(step);
}

function restore(positions: Position[]): void {
  stop();
  // By then, the page has changed. Lists that the entry doesn't name were at their top.
  queueMicrotask(() => scrolledLists().forEach((list) => (list.scrollTop = 0)));
  positions.forEach(pursue);
}

function noteScroll({ target }: Event): void {
  if (target instanceof Element && target.className && !target.closest(EXCLUDED)) scrolled.add(target);
}

export function keepScrollPositions(): void {
  addEventListener("scroll", noteScroll, true);
  for (const type of ["wheel", "pointerdown", "keydown"]) addEventListener(type, stop, { capture: true, passive: true });
  keepInEntry("scroll", capture, restore);
}

// The address bar as signals, and the browser's history.
//
// Two things besides pages have history entries, with the address of the page below them. A cover, such as a phone's
// search results, is a view that Back and Forward return to. A layer, such as a dialog, is gone once it closes.
import { batch, createSignal, untrack } from "solid-js";
import { captureView, createEntry, dropEntriesAfter, type Entry, findEntry, restoreView, storeEntries, type ViewState } from "./history/entries.ts";

const [path, setPath] = createSignal(location.pathname);
/** The part of the address behind the "#". Browsers never send it to a server. */
const [hash, setHash] = createSignal(location.hash.slice(1));
export { hash, path };

interface HistoryState {
  key?: string;
  index?: number;
  layer?: boolean;
}

const state = () => (history.state ?? {}) as HistoryState;
const address = () => path() + (hash() && `#${hash()}`);

/** The browser's position in its history. Layers count too. */
let index = state().index ?? 0;
let current = adoptEntry();
restoreView(current.view);

/** Tells the callers of `findEarlier` that the history has changed. */
const [trackHistory, notifyHistory] = createSignal(undefined, { equals: false });

/** Return the entry that the browser is at. One that the router doesn't know gets a key. */
function adoptEntry(): Entry {
  const known = findEntry(state().key);
  if (known?.path === location.pathname) return known;
  const entry = createEntry(location.pathname, index);
  history.replaceState({ key: entry.key, index }, "");
  return entry;
}

function show(url: { pathname: string; hash: string }, view?: ViewState, keepCover = false): void {
  batch(() => {
    setPath(url.pathname);
    setHash(url.hash.slice(1));
    // The path changes first, or the previous page would be uncovered and miss a link to one of its messages.
    if (!view && !keepCover) untrack(() => cover?.close());
    restoreView(view);
  });
}

interface Cover {
  /** Name what covers the page, from the bottom up, or return "". */
  name: () => string;
  close: () => void;
  /** Return false if the user can scroll the page beside the cover. */
  hidesPage: () => boolean;
  /** Return whether an entry's cover is a list with a row for this page. */
  lists: (entry: Entry, page: string) => boolean;
}

let cover: Cover | undefined;
const coverName = () => untrack(() => cover?.name());

/** Give covers their history entries. Call `beginTransition` before one opens or closes. */
export function trackCover(tracked: Cover): void {
  cover = tracked;
}

function save(): void {
  current.view = captureView();
  current.cover = coverName();
}

// Phones discard a hidden page without `pagehide`.
for (const type of ["pagehide", "visibilitychange"]) {
  addEventListener(type, () => {
    save();
    storeEntries();
  });
}

/** All changes that one action makes, in any order, are a single step in the history. */
let transition: { from: Entry; isForward?: boolean } | undefined;

/** Save the view before it changes. */
export function beginTransition(): NonNullable<typeof transition> {
  if (transition) return transition;
  save();
  queueMicrotask(endTransition);
  return (transition = { from: current });
}

function endTransition(): void {
  const name = coverName() ?? "";
  const was = current.cover ?? "";
  if (transition?.from === current && name !== was) {
    const previous = findEntry(current.previousKey);
    const closes = was.startsWith(name) && !transition.isForward;
    if (closes && previous?.path === path() && previous.cover === name) {
      current = previous;
      change(() => rewind(index - previous.index, layers));
    } else push(address());
    batch(() => restoreView(cover?.hidesPage() ? current.view : undefined));
  }
  transition = undefined;
  notifyHistory();
  // Layers that stay open over the new view get new entries.
  layers.forEach(addEntry);
}

interface Layer {
  close: () => void;
  /** Whether the history has an entry for this layer. */
  entry: boolean;
}

const layers: Layer[] = [];

// `history.back()` takes effect later. Until then, further changes of the history wait here.
const waiting: (() => void)[] = [];
let leaving = false;

/** Note whether the browser is still going back. The attribute tells tests when they can open another address. */
function leaves(now: boolean): void {
  leaving = now;
  document.documentElement.toggleAttribute("data-leaving", now);
}

function change(step: () => void): void {
  if (leaving) waiting.push(step);
  else step();
}

/** Go back without showing what is there, past the entries of `closed`. */
function rewind(steps: number, closed: Layer[] = []): void {
  for (const layer of closed) layer.entry = false;
  if (!steps) return;
  leaves(true);
  history.go(-steps);
}

/** Protects typed text that would be lost with the page. */
export interface Guard {
  hasText: () => boolean;
  /** Ask the user, and call `proceed` to leave after all. */
  ask: (proceed: () => void, cause: "history" | "navigation") => void;
  /** Let buttons navigate, as a dialog's do after they have saved its text. */
  linksOnly?: boolean;
}

export const guards = new Set<Guard>();
const findGuard = (isLink?: boolean) => [...guards].findLast((guard) => (isLink || !guard.linksOnly) && untrack(guard.hasText));
let isTraversalConfirmed = false;

/** Going back to a list keeps the page that was opened from it, as the selected row and below the list. */
function keepBelowList(entry: Entry): void {
  if (!cover?.lists(entry, path())) return;
  entry.path = path();
  change(() => history.replaceState(state(), "", entry.path));
}

addEventListener("popstate", () => {
  // An entry without an index is a fragment that the user has just typed.
  const steps = (state().index ?? index + 1) - index;
  index += steps;
  if (leaving) {
    leaves(false);
    while (waiting.length && !leaving) waiting.shift()?.();
    return;
  }
  const guard = !isTraversalConfirmed && location.pathname !== path() && findGuard(true);
  isTraversalConfirmed = false;
  if (guard) {
    rewind(steps);
    const repeat = () => {
      isTraversalConfirmed = true;
      history.go(steps);
    };
    return guard.ask(() => change(repeat), "history");
  }
  const isSameView = state().key === current.key;
  const open = layers.filter((layer) => layer.entry);
  const closed = isSameView ? open.slice(steps) : open;
  for (const layer of closed) layer.entry = false;
  if (!isSameView) {
    beginTransition();
    const { previousKey } = current;
    current = adoptEntry();
    if (current.key === previousKey) keepBelowList(current);
    show(location, current.view);
  } else if (steps && !open.length) history.go(Math.sign(steps)); // Skips the entry of a layer that is gone.
  for (const layer of closed.reverse()) if (layers.includes(layer)) layer.close();
});

/** Let Back close something that lies over the page. Call the returned function when it closes, in any way. */
export function closeOnBack(close: () => void): () => void {
  const layer: Layer = { close, entry: false };
  layers.push(layer);
  addEntry(layer);
  return () => {
    layers.splice(layers.indexOf(layer), 1);
    change(() => leave([layer]));
  };
}

/** Remove the entries of layers from the history. */
function leave(some: Layer[]): void {
  rewind(some.filter((layer) => layer.entry).length, some);
}

function addEntry(layer: Layer): void {
  change(() => {
    if (layer.entry || !layers.includes(layer)) return;
    layer.entry = true;
    history.pushState({ key: state().key, index: ++index, layer: true }, "");
  });
}

function push(to: string): void {
  dropEntriesAfter(current.key);
  const entry = (current = createEntry(new URL(to, location.origin).pathname, index, current.key));
  change(() => {
    // A new view takes the entry of an open layer, so Back leads to the view before.
    const takesOver = state().layer;
    entry.index = takesOver ? index : ++index;
    history[takesOver ? "replaceState" : "pushState"]({ key: entry.key, index }, "", to);
    for (const layer of layers) layer.entry = false;
  });
}

interface NavigateOptions {
  /** Redirect: leave no way back to the present page, and ask no guard. */
  replace?: boolean;
  /** Change the page below the cover. */
  keepCover?: boolean;
  /** The user follows a link or a notification, which saves no dialog's text. */
  isLink?: boolean;
  view?: ViewState;
}

/** Show another page, but ask first if that would lose typed text. */
export function navigate(to: string, options: NavigateOptions = {}): void {
  const url = new URL(to, location.origin);
  const proceed = () => {
    const isHere = to === address();
    if (isHere && options.replace) return;
    beginTransition().isForward = true;
    if (options.replace) {
      if (!findEntry(current.key)) current = createEntry(url.pathname, current.index);
      const { key } = Object.assign(current, { path: url.pathname });
      // Entries of open layers lie above the page's own entry. To replace a page, remove them first.
      change(() => leave(layers));
      change(() => history.replaceState({ key, index }, "", to));
    } else if (!isHere) push(to);
    // The signals change last: pages that react to them may navigate again.
    show(url, options.view, options.replace || options.keepCover);
    // A redirect to a cover gets no entry of its own either.
    if (options.replace && options.view) current.cover = coverName();
  };
  const guard = !options.replace && url.pathname !== path() && findGuard(options.isLink);
  if (guard) guard.ask(proceed, "navigation");
  else proceed();
}

/** Return the latest earlier entry that fits. */
export function findEarlier(fits: (entry: Entry) => boolean): Entry | undefined {
  trackHistory();
  let entry = findEntry(current.previousKey);
  while (entry && !fits(entry)) entry = findEntry(entry.previousKey);
  return entry;
}

/** Do what Back would, as far as an earlier entry, but show it at once. With `to`, that page takes the entry's place. */
export function goBackTo(entry: Entry, to?: string): void {
  const proceed = () => {
    beginTransition();
    current = entry;
    change(() => rewind(index - entry.index, layers));
    if (to) {
      Object.assign(entry, { path: to, view: undefined });
      change(() => history.replaceState(state(), "", to));
    } else keepBelowList(entry);
    show({ pathname: entry.path, hash: "" }, entry.view);
  };
  const guard = findGuard();
  if (guard) guard.ask(proceed, "navigation");
  else proceed();
}

/** Go back to the latest entry that fits. Without one, `fallback` replaces all that led here. */
export function returnTo(fits: (entry: Entry) => boolean, fallback: string): void {
  const entry = findEarlier(fits);
  if (entry) goBackTo(entry);
  else goBackTo(findEarlier((earlier) => !findEntry(earlier.previousKey)) ?? current, fallback);
}

/** Add an entry for a cover of the present page, as if the user had come from there. */
export function insertBelow(name: string, view: ViewState): void {
  const page = current;
  const below = Object.assign(createEntry(page.path, page.index, page.previousKey), { cover: name, view });
  const to = address();
  dropEntriesAfter(page.key);
  page.previousKey = below.key;
  change(() => leave(layers));
  change(() => {
    below.index = index;
    history.replaceState({ key: below.key, index }, "", below.path);
    page.index = ++index;
    history.pushState({ key: page.key, index }, "", to);
  });
  layers.forEach(addEntry);
  notifyHistory();
}

/** Show a parent page, so that Back does not lead to the present page again. */
export function navigateUp(to: string): void {
  const previous = findEntry(current.previousKey);
  if (previous?.path === to) {
    // A dialog that closes meanwhile must not go back as well.
    change(() => leave(layers));
    return change(() => history.go(previous.index - index));
  }
  const proceed = () => navigate(to, { replace: true });
  const guard = findGuard();
  if (guard) guard.ask(proceed, "navigation");
  else proceed();
}

/** Return the parts of a path by a pattern such as "/channels/:guild/:channel?", or null if the path does not match. */
export function match(pattern: string, of: string): Record<string, string> | null {
  const words = of.split("/").filter(Boolean);
  const found: Record<string, string> = {};
  const parts = pattern.split("/").filter(Boolean);
  if (words.length > parts.length) return null;
  for (const [i, part] of parts.entries()) {
    const word = words[i];
    if (part.startsWith(":")) {
      if (word !== undefined) found[part.replace(/^:|\?$/g, "")] = decode(word);
      else if (!part.endsWith("?")) return null;
    } else if (part !== word) return null;
  }
  return found;
}

/** Return a part of a path without its escapes, or as it is if they are invalid. */
function decode(word: string): string {
  try {
    return decodeURIComponent(word);
  } catch {
    return word;
  }
}

type LinkClick = MouseEvent & { currentTarget: HTMLAnchorElement };

/** Return a click handler that passes a link's address to `open`, unless the click asks for another window. */
export const followWith = (open: (to: string) => void) => (event: LinkClick): void => {
  if (event.defaultPrevented || event.button !== 0 || event.metaKey || event.ctrlKey || event.shiftKey) return;
  event.preventDefault();
  const { pathname, hash: behind } = new URL(event.currentTarget.href);
  open(pathname + behind);
};

/** Follow a link without loading the page. */
export const follow = followWith((to) => navigate(to, { isLink: true }));

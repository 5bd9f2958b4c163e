// The address bar as signals: it alone says which page is shown.
//
// On phones, Back closes what lies over the page first. An open drawer or dialog has an entry of its own in
// the browser's history, with the same address as the page below it.
import { batch, createSignal } from "solid-js";

const [path, setPath] = createSignal(location.pathname);
/** The part of the address behind the "#". Browsers never send it to a server. */
const [hash, setHash] = createSignal(location.hash.slice(1));
export { hash, path };

function read(address: { pathname: string; hash: string } = location): void {
  batch(() => {
    setPath(address.pathname);
    setHash(address.hash.slice(1));
  });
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

/** Each guard returns true to keep the page when the user goes back or forward. */
export const historyGuards = new Set<() => boolean>();

export const goBack = (): void => change(() => history.back());

addEventListener("popstate", () => {
  if (leaving) {
    leaves(false);
    while (waiting.length && !leaving) waiting.shift()?.();
    return;
  }
  const top = layers.findLast((layer) => layer.entry);
  if (top) {
    top.entry = false;
    top.close();
  } else if (location.pathname !== path() && [...historyGuards].some((keeps) => keeps())) {
    history.pushState(null, "", path() + (hash() && `#${hash()}`));
  } else read();
});
addEventListener("hashchange", () => read());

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
  const entries = some.filter((layer) => layer.entry);
  if (!entries.length) return;
  for (const layer of entries) layer.entry = false;
  leaves(true);
  history.go(-entries.length);
}

function addEntry(layer: Layer): void {
  change(() => {
    if (layer.entry || !layers.includes(layer)) return;
    layer.entry = true;
    history.pushState({ layer: true }, "");
  });
}

/** Show another page. `replace` leaves no way back to the present one. */
export function navigate(to: string, options: { replace?: boolean } = {}): void {
  if (to === path() + (hash() && `#${hash()}`)) return;
  // Entries of open layers lie above the page's own entry. To replace a page, remove them first.
  if (options.replace) change(() => leave(layers));
  change(() => {
    const open = layers.filter((layer) => layer.entry);
    // A new page takes the entry of an open layer, so Back leads to the page before.
    if (options.replace || open.length) history.replaceState(null, "", to);
    else history.pushState({ from: location.pathname }, "", to);
    for (const layer of open) layer.entry = false;
  });
  // The signals change last: pages that react to them may navigate again.
  read(new URL(to, location.origin));
  // Layers that stay open over the new page get new entries.
  queueMicrotask(() => layers.forEach(addEntry));
}

/** Show a parent page, so that Back does not lead to the present page again. */
export function navigateUp(to: string): void {
  if (!leaving && history.state?.from === to) history.back();
  else navigate(to, { replace: true });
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

/** Follow a link without loading the page, unless the click asks for another window. */
export function follow(event: MouseEvent & { currentTarget: HTMLAnchorElement }): void {
  if (event.defaultPrevented || event.button !== 0 || event.metaKey || event.ctrlKey || event.shiftKey) return;
  event.preventDefault();
  const { pathname, hash: behind } = new URL(event.currentTarget.href);
  navigate(pathname + behind);
}

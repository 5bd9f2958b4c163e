// Loads images again after a bad connection. Browsers neither retry a broken image nor give up on a hung one.
import { createSignal, untrack } from "solid-js";

/** The browser cancels a download a moment after its last image has let go of it. */
const CANCEL_MS = 100;

const [retryCount, setRetryCount] = createSignal(0);
export { retryCount };

/** Create a signal for an image's failure, which `retryImages` resets. */
export function createImageFailure<T = boolean>(): [() => T | undefined, (value: T) => void] {
  const [failure, setFailure] = createSignal<{ value: T; retry: number }>();
  const read = () => {
    const last = failure();
    return last && last.retry === retryCount() ? last.value : undefined;
  };
  return [read, (value) => void setFailure({ value, retry: untrack(retryCount) })];
}

/** Load the images that have failed. */
export function retryImages(): void {
  for (const image of document.querySelectorAll("img")) {
    const source = image.getAttribute("src");
    if (source && image.complete && !image.naturalWidth) image.src = source;
  }
  setRetryCount((count) => count + 1);
}

/** Restart unfinished downloads, or only those without any data. Six hung ones would block every request. */
export function restartImages(which: "unfinished" | "empty"): void {
  for (const image of document.querySelectorAll("img")) {
    const source = image.getAttribute("src");
    if (!source || image.complete || (which === "empty" && image.naturalWidth)) continue;
    image.removeAttribute("src");
    setTimeout(() => {
      if (!image.hasAttribute("src")) image.src = source;
    }, CANCEL_MS);
  }
}

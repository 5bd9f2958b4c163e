// Tracks the layers that hide the page, so that nothing behind them counts as seen.
import { createEffect, createSignal, onCleanup } from "solid-js";

const [coverCount, setCoverCount] = createSignal(0);
const [hasFullScreenPlayer, setFullScreenPlayer] = createSignal(false);

export const isPageCovered = (): boolean => coverCount() > 0 || hasFullScreenPlayer();

/** Count the calling component as a cover, for as long as it exists and `covers` returns true. */
export function coverPage(covers: () => boolean = () => true): void {
  createEffect(() => {
    if (!covers()) return;
    setCoverCount((count) => count + 1);
    onCleanup(() => setCoverCount((count) => count - 1));
  });
}

addEventListener("fullscreenchange", () => setFullScreenPlayer(Boolean(document.fullscreenElement)));
// An iPhone's player has events of its own, which don't bubble. The video may be removed while it plays.
addEventListener(
  "webkitbeginfullscreen",
  ({ target }) => {
    setFullScreenPlayer(true);
    target?.addEventListener("webkitendfullscreen", () => setFullScreenPlayer(false), { once: true });
  },
  true,
);

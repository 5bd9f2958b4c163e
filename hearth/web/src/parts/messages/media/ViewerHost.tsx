// The place of the picture viewer in the page.
import { createEffect, type JSX, Show, Suspense } from "solid-js";
import { lazy } from "../../../ui/loading/lazy.ts";
import { setViewing, viewing } from "./viewer.ts";

const Viewer = lazy(() => import("../viewer/Viewer.tsx"));

export function ViewerHost(): JSX.Element {
  // The list may also run empty while the viewer's code is still loading.
  createEffect(() => viewing()?.pictures.length === 0 && setViewing(null));
  return (
    <Show when={viewing()} keyed>
      {(now) => (
        <Suspense>
          <Viewer viewing={now} onClose={() => setViewing(null)} />
        </Suspense>
      )}
    </Show>
  );
}

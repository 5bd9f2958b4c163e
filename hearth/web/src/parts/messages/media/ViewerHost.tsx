// The place of the picture viewer in the page.
import { type JSX, Show, Suspense } from "solid-js";
import { lazy } from "../../../ui/loading/lazy.ts";
import { setViewing, viewing } from "./viewer.ts";

const Viewer = lazy(() => import("./Viewer.tsx"));

export function ViewerHost(): JSX.Element {
  return (
    <Show when={viewing()}>
      {(now) => (
        <Suspense>
          <Viewer viewing={now()} onClose={() => setViewing(null)} />
        </Suspense>
      )}
    </Show>
  );
}

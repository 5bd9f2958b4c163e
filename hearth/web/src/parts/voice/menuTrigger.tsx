// Opens the menu behind a microphone, headphones, camera or screen button. The menu loads on demand.
import { createSignal, type JSX, Show, Suspense } from "solid-js";
import { lazy } from "../../ui/loading/lazy.ts";
import { below, type Spot } from "../../ui/Menu.tsx";
import { longPress } from "../../ui/press.ts";

const CallMenu = lazy(() => import("./CallMenu.tsx"));

export type CallMenuKind = "inputs" | "outputs" | "cameras" | "share" | "stream" | "all";

type ButtonEvent<E> = E & { currentTarget: Element };

/** Spread `handlers` onto a button for right click, long press and the menu key, and render `Host` near it. */
export function createCallMenu(kind: CallMenuKind) {
  const [anchor, setAnchor] = createSignal<Spot | null>(null);
  const open = (button: Element) => void setAnchor(below(button));
  const handlers = {
    onContextMenu(event: ButtonEvent<MouseEvent>) {
      event.preventDefault();
      open(event.currentTarget);
    },
    onPointerDown(event: ButtonEvent<PointerEvent>) {
      const button = event.currentTarget;
      longPress(() => open(button))(event);
    },
  };
  const Host = (): JSX.Element => (
    <Show when={anchor()}>
      {(at) => (
        <Suspense>
          <CallMenu kind={kind} at={at()} onClose={() => setAnchor(null)} />
        </Suspense>
      )}
    </Show>
  );
  return { open, isOpen: () => anchor() !== null, handlers, Host };
}

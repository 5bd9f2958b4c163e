// Gives a dialog a root of its own, so that it can open on any screen, also above another dialog.
import type { JSX } from "solid-js";
import { render } from "solid-js/web";

/** Render `content` until it calls `close`. */
export function renderAbovePage(content: (close: () => void) => JSX.Element): void {
  const host = document.body.appendChild(document.createElement("div"));
  const close = () => {
    dispose();
    host.remove();
  };
  const dispose = render(() => content(close), host);
}

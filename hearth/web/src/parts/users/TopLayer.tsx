// Renders a popover inside the open modal dialog or full-screen element, because everything outside is inert.
import type { JSX } from "solid-js";
import { Portal } from "solid-js/web";

export function TopLayer(props: { children: JSX.Element }): JSX.Element {
  const modal = [...document.querySelectorAll("dialog[open]")].at(-1) ?? document.fullscreenElement;
  if (!modal) return <>{props.children}</>;
  return (
    <Portal mount={modal} ref={(wrapper) => (wrapper.style.display = "contents")}>
      {props.children}
    </Portal>
  );
}

// A popover with a call's or a stream's statistics. The browser closes it, and returns the focus.
import { type JSX, onCleanup } from "solid-js";
import { boxOf } from "../../ui/beside.ts";
import { putBeside } from "../../ui/placement.ts";
import styles from "./Quality.module.css";

interface Props {
  /** The `popovertarget` of `button`. */
  id: string;
  button: HTMLElement;
  label: string;
  side: "above" | "below";
  children: JSX.Element;
}

export function DetailsPanel(props: Props): JSX.Element {
  let panel!: HTMLDivElement;
  const place = () => putBeside(panel, boxOf(props.button), props.side);
  // The panel grows and shrinks with its content.
  const observer = new MutationObserver(place);
  onCleanup(() => observer.disconnect());
  const onToggle = ({ newState }: ToggleEvent) => {
    if (newState !== "open") return observer.disconnect();
    observer.observe(panel, { subtree: true, childList: true, characterData: true });
    place();
    panel.focus();
  };
  return (
    <div
      ref={panel}
      id={props.id}
      popover="auto"
      role="dialog"
      aria-label={props.label}
      tabindex="-1"
      class={styles.panel}
      onToggle={onToggle}
    >
      {props.children}
    </div>
  );
}

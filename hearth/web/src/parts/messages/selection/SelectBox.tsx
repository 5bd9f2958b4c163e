// A message's checkbox. It covers the message, so that a click anywhere selects it instead of following a link.
import type { JSX } from "solid-js";
import type { Message } from "../../../core/api/types.ts";
import { isSelected } from "../../../store/messages/selection.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { allows, choose } from "./choose.ts";
import styles from "./Selection.module.css";

export default function SelectBox(props: { message: Message; labelledBy: string }): JSX.Element {
  return (
    <button
      type="button"
      role="checkbox"
      tabindex="-1"
      class={styles.box}
      aria-labelledby={props.labelledBy}
      aria-checked={isSelected(props.message.id)}
      aria-disabled={!allows("select", props.message)}
      // Shift would select the text in between.
      onMouseDown={(event) => event.preventDefault()}
      onClick={(event) => {
        choose(props.message, event.shiftKey);
        event.currentTarget.closest("article")?.focus({ preventScroll: true });
      }}
    >
      <Icon name="check" size={22} />
    </button>
  );
}

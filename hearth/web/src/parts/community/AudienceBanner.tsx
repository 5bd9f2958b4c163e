// A line that tells writers who else reads a channel. It expands to their choice about that.
import { createSignal, type JSX, Show } from "solid-js";
import { archive as text } from "../../i18n/archive.ts";
import { Button } from "../../ui/Button.tsx";
import { Icon, type IconName } from "../../ui/Icon.tsx";
import styles from "./archive/Archive.module.css";

export function AudienceBanner(props: { icon: IconName; notice: JSX.Element; children: JSX.Element }): JSX.Element {
  const [isOpen, setOpen] = createSignal(false);
  return (
    // The composer would keep the focus, and so prevent a list from opening.
    <div role="note" class={styles.notice} onMouseDown={(event) => event.stopPropagation()}>
      <div class={`soft small ${styles.row}`}>
        <Icon name={props.icon} size={16} />
        <span class="grow">{props.notice}</span>
        <Button kind="quiet" aria-expanded={isOpen()} onClick={() => setOpen(!isOpen())}>
          {text.change}
        </Button>
      </div>
      <Show when={isOpen()}>
        <div class={styles.choice}>{props.children}</div>
      </Show>
    </div>
  );
}

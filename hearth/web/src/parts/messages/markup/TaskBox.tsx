// The box before a task in a list.
import { createSignal, type JSX } from "solid-js";
import { Icon } from "../../../ui/Icon.tsx";
import { attempt } from "../../../ui/toast.tsx";
import styles from "./Markdown.module.css";

/** Without `onChange`, the box only shows its state. */
export function TaskBox(props: { done: boolean; label: string; onChange?: (done: boolean) => Promise<void> }): JSX.Element {
  const [pending, setPending] = createSignal<boolean>();
  const isDone = () => pending() ?? props.done;

  async function toggle(box: HTMLElement): Promise<void> {
    const { onChange } = props;
    if (!onChange || pending() !== undefined) return;
    const text = box.closest("[data-text]");
    const boxes = () => [...(text?.querySelectorAll<HTMLElement>("[role=checkbox]") ?? [])];
    const index = boxes().indexOf(box);
    const done = setPending(!props.done);
    await attempt(() => onChange(done));
    setPending(undefined);
    // The edited text has new elements.
    if (document.activeElement === document.body) boxes()[index]?.focus({ preventScroll: true });
  }

  return (
    <button
      type="button"
      role="checkbox"
      class={styles.task}
      aria-checked={isDone()}
      aria-label={props.label}
      disabled={!props.onChange}
      onClick={(event) => void toggle(event.currentTarget)}
    >
      <Icon name="check" size={12} />
    </button>
  );
}

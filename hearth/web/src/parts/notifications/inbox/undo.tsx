// Takes back the clearing of rows, the last one first. A swipe happens by accident.
import { createSignal, type JSX, Show } from "solid-js";
import { catchUp } from "../../../i18n/catchUp.ts";
import { Button } from "../../../ui/Button.tsx";
import { attempt } from "../../../ui/toast.tsx";
import styles from "./Inbox.module.css";

type Restore = () => Promise<unknown>;

/** Return `offerUndo`, which takes the way to restore a row, and the bar with the button. */
export function createUndo(): { offerUndo: (restore: Restore) => void; UndoBar: () => JSX.Element } {
  const [steps, setSteps] = createSignal<Restore[]>([]);
  async function undo(restore: Restore): Promise<void> {
    await restore();
    setSteps((all) => all.filter((other) => other !== restore));
  }
  const UndoBar = () => (
    <Show when={steps().at(-1)}>
      {(last) => (
        <div class={styles.tools}>
          <Button kind="quiet" icon="restore" onClick={() => void attempt(() => undo(last()))}>
            {catchUp.undo}
          </Button>
        </div>
      )}
    </Show>
  );
  return { offerUndo: (restore) => void setSteps((all) => [...all, restore]), UndoBar };
}

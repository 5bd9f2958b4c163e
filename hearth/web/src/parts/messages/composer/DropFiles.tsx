// Files that are dropped anywhere on the page are attached to the message. A thread panel takes those dropped on it.
import { createSignal, type JSX, onCleanup, Show } from "solid-js";
import { composer } from "../../../i18n/composer.ts";
import { Icon } from "../../../ui/Icon.tsx";
import styles from "./Composer.module.css";

export function DropFiles(props: { channel: string; inPanel?: boolean; onFiles: (files: FileList) => void }): JSX.Element {
  const [over, setOver] = createSignal(false);
  const hasFiles = (event: DragEvent) => event.dataTransfer?.types.some((type) => type === "Files") ?? false;
  const isTarget = ({ target }: DragEvent) => Boolean(target instanceof Element && target.closest("[data-thread]")) === Boolean(props.inPanel);
  const listeners = {
    dragover(event: DragEvent) {
      if (!hasFiles(event)) return;
      event.preventDefault();
      setOver(isTarget(event));
    },
    dragleave(event: DragEvent) {
      if (event.relatedTarget === null) setOver(false);
    },
    drop(event: DragEvent) {
      if (!hasFiles(event)) return;
      event.preventDefault();
      setOver(false);
      if (event.dataTransfer && isTarget(event)) props.onFiles(event.dataTransfer.files);
    },
  };
  for (const [name, listen] of Object.entries(listeners)) {
    addEventListener(name, listen as EventListener);
    onCleanup(() => removeEventListener(name, listen as EventListener));
  }
  return (
    <Show when={over()}>
      <p class={styles.drop} aria-hidden="true">
        <Icon name="clip" size={32} /> {composer.drop({ channel: props.channel })}
      </p>
    </Show>
  );
}

// Downloads files, and hands them to the share sheet.
import { createEffect, createSignal, type JSX, on, onCleanup, Show } from "solid-js";
import { loadFile } from "../../actions/shell/loadFile.ts";
import { onLink } from "../../core/api/link.ts";
import { files } from "../../i18n/files.ts";
import { token } from "../../store/users/session.ts";
import { publicOrigin } from "../../store/shell/origins.ts";
import { Button } from "../../ui/Button.tsx";
import { copy } from "../../ui/clipboard.ts";
import { Dialog } from "../../ui/Dialog.tsx";
import { renderAbovePage } from "../../ui/renderAbovePage.ts";
import styles from "./SaveDialog.module.css";

const text = files.saving;

export interface SaveItem {
  /** The data, or its URL. */
  source: Blob | string;
  name: string;
}

/** Saves what the share sheet refuses, such as a large album or an unusual format. */
type Fallback = (items: SaveItem[]) => void;

function SaveDialog(props: { items: SaveItem[]; fallback?: Fallback; onClose: () => void }): JSX.Element {
  const { items, fallback, onClose } = props;
  const link = items.length === 1 && typeof items[0]?.source === "string" && items[0].source;
  const [state, setState] = createSignal<"loading" | "ready" | "failed">("loading");
  const [progress, setProgress] = createSignal(0);
  let download = new AbortController();
  onCleanup(() => download.abort());
  // A download on a dead connection would never end. The button starts it again.
  onCleanup(onLink("dead", () => download.abort()));
  // This dialog has a root of its own, so it would offer the file on the login page.
  createEffect(on(token, (current) => current ?? onClose(), { defer: true }));
  const loaded: File[] = [];

  async function save(): Promise<void> {
    download = new AbortController();
    setState("loading");
    let hadGesture = false;
    try {
      for (const { source, name } of items.slice(loaded.length)) {
        const onProgress = (fraction: number) => setProgress((loaded.length + fraction) / items.length);
        if (typeof source === "string") loaded.push(await loadFile(source, name, download.signal, onProgress));
        else loaded.push(new File([source], name, { type: source.type }));
      }
      setState("ready");
      hadGesture = navigator.userActivation?.isActive ?? false;
      await navigator.share({ files: loaded });
      onClose();
    } catch (error) {
      const reason = loaded.length === items.length && error instanceof DOMException ? error.name : "";
      const isRefused = error instanceof RangeError || (reason === "NotAllowedError" && hadGesture);
      if (isRefused && fallback) {
        fallback(items.map((item, index) => ({ ...item, source: loaded[index] ?? item.source })));
        return onClose();
      }
      // WebKit allows sharing for five seconds after a tap. After a slower download, the button gives it another.
      if (reason === "NotAllowedError") return;
      if (reason === "AbortError") onClose();
      else setState("failed");
    }
  }
  void save();

  const actions = (
    <>
      <Show when={state() === "failed" && link}>
        {(url) => <Button onClick={() => void copy(new URL(url(), publicOrigin()).href)}>{text.copyLink}</Button>}
      </Show>
      <Button kind="primary" disabled={state() === "loading"} onClick={() => void save()}>
        {text.action}
      </Button>
    </>
  );
  return (
    <Dialog
      title={items.length > 1 ? files.saveAll : text.title}
      intro={<bdi>{items.map(({ name }) => name).join(", ")}</bdi>}
      actions={actions}
      onClose={onClose}
    >
      <p role="status">{state() === "ready" && items.length > 1 ? text.allReady : text[state()]}</p>
      <Show when={state() === "loading"}>
        <progress class={styles.progress} value={progress()} aria-label={text.loading} />
      </Show>
    </Dialog>
  );
}

/** Show the dialog on any screen, also above another dialog. */
export function openSaveDialog(items: SaveItem[], fallback?: Fallback): void {
  renderAbovePage((close) => <SaveDialog items={items} fallback={fallback} onClose={close} />);
}

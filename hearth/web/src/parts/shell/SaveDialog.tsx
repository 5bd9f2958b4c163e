// Downloads a file, and hands it to the share sheet.
import { createEffect, createSignal, type JSX, on, onCleanup, Show } from "solid-js";
import { render } from "solid-js/web";
import { loadFile } from "../../actions/shell/loadFile.ts";
import { onLink } from "../../core/api/link.ts";
import { files } from "../../i18n/files.ts";
import { token } from "../../store/users/session.ts";
import { publicOrigin } from "../../store/shell/origins.ts";
import { Button } from "../../ui/Button.tsx";
import { copy } from "../../ui/clipboard.ts";
import { Dialog } from "../../ui/Dialog.tsx";
import styles from "./SaveDialog.module.css";

const text = files.saving;

function SaveDialog(props: { source: Blob | string; name: string; onClose: () => void }): JSX.Element {
  const { source, name, onClose } = props;
  const [state, setState] = createSignal<"loading" | "ready" | "failed">("loading");
  const [progress, setProgress] = createSignal(0);
  let download = new AbortController();
  onCleanup(() => download.abort());
  // A download on a dead connection would never end. The button starts it again.
  onCleanup(onLink("dead", () => download.abort()));
  // This dialog has a root of its own, so it would offer the file on the login page.
  createEffect(on(token, (current) => current ?? onClose(), { defer: true }));
  let file = typeof source === "string" ? undefined : new File([source], name, { type: source.type });

  async function save(): Promise<void> {
    download = new AbortController();
    setState("loading");
    try {
      file ??= await loadFile(source as string, name, download.signal, setProgress);
      setState("ready");
      await navigator.share({ files: [file] });
      onClose();
    } catch (error) {
      const reason = file && error instanceof DOMException ? error.name : "";
      // WebKit allows sharing for five seconds after a tap. After a slower download, the button gives it another.
      if (reason === "NotAllowedError") return;
      if (reason === "AbortError") onClose();
      else setState("failed");
    }
  }
  void save();

  const actions = (
    <>
      <Show when={state() === "failed" && typeof source === "string" && source}>
        {(url) => <Button onClick={() => void copy(new URL(url(), publicOrigin()).href)}>{text.copyLink}</Button>}
      </Show>
      <Button kind="primary" disabled={state() === "loading"} onClick={() => void save()}>
        {text.action}
      </Button>
    </>
  );
  return (
    <Dialog title={text.title} intro={<bdi>{name}</bdi>} actions={actions} onClose={onClose}>
      <p role="status">{text[state()]}</p>
      <Show when={state() === "loading"}>
        <progress class={styles.progress} value={progress()} aria-label={text.loading} />
      </Show>
    </Dialog>
  );
}

/** Show the dialog on any screen, also above another dialog. */
export function openSaveDialog(source: Blob | string, name: string): void {
  const host = document.body.appendChild(document.createElement("div"));
  const close = () => {
    dispose();
    host.remove();
  };
  const dispose = render(() => <SaveDialog source={source} name={name} onClose={close} />, host);
}

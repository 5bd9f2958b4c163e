// The part of the voice settings that pairs the companion program or a phone.
import { createEffect, createSignal, For, type JSX, onCleanup, Show } from "solid-js";
import { createResource } from "../../../ui/loading/resource.ts";
import { type Downloads, listDownloads, listRemotes, type Pairing, removeRemote, startPairing } from "../../../actions/voice/remotes/manage.ts";
import { serverNow } from "../../../core/time/serverClock.ts";
import { remotes as text } from "../../../i18n/remotes.ts";
import { mode } from "../../../store/voice/voiceDevice.ts";
import { publicOrigin } from "../../../store/shell/origins.ts";
import { Button } from "../../../ui/Button.tsx";
import { copy } from "../../../ui/clipboard.ts";
import { TextField } from "../../../ui/Field.tsx";
import { attempt, say } from "../../../ui/toast.tsx";
import page from "../../settings/Settings.module.css";
import { RemoteList } from "./RemoteList.tsx";
import { saveLink } from "../../../parts/shell/saveFile.ts";
import styles from "./remotes.module.css";

const POLL_MS = 1500;
const PLATFORMS = [["windows-amd64", "windows"], ["linux-amd64", "linux"], ["linux-arm64", "linuxArm"], ["licenses", "licenses"]] as const;

export function RemoteSettings(): JSX.Element {
  const [found, { refetch }] = createResource(listRemotes, { initialValue: [] });
  const [pairing, setPairing] = createSignal<Pairing | null>(null);
  const paired = () => (found.error ? [] : found.latest);
  const finish = (message: string) => {
    setPairing(null);
    say(message);
  };
  createEffect(() => {
    const open = pairing();
    if (!open) return;
    const added = paired().find((remote) => remote.id === open.id);
    if (added) return finish(text.paired({ name: added.name }));
    const timer = setInterval(() => {
      if (!found.loading) void refetch();
      if (serverNow() > open.expiresAt) finish(text.expired);
    }, POLL_MS);
    onCleanup(() => clearInterval(timer));
  });
  const toggle = async () => {
    const open = pairing();
    setPairing(open ? null : await startPairing());
    if (open) await removeRemote(open.id);
  };
  return (
    <div class={page.part}>
      <h2>{text.title}</h2>
      <p class="soft small">{text.about}</p>
      <Show when={paired().length}>
        <RemoteList found={found} onChange={() => void refetch()} />
        <Show when={mode() === "activity"}>
          <p class="small">{text.activity}</p>
        </Show>
      </Show>
      <div>
        <Button onClick={() => void attempt(toggle)}>{pairing() ? text.cancel : text.pair}</Button>
      </div>
      <Show when={pairing()} keyed>
        {(open) => <Instructions pairing={open} />}
      </Show>
    </div>
  );
}

function Instructions(props: { pairing: Pairing }): JSX.Element {
  const [downloads] = createResource<Downloads>(listDownloads, { initialValue: {} });
  return (
    <>
      <h3 class={styles.heading}>{text.computer.title}</h3>
      <p class="soft small">{text.computer.steps}</p>
      <p class={styles.downloads}>
        <For each={PLATFORMS.filter(([key]) => downloads.latest[key])} fallback={downloads.loading ? "…" : text.computer.missing}>
          {([key, label]) => (
            <a {...saveLink(downloads.latest[key] ?? "")} target="_blank" rel="noreferrer">
              {text.downloads[label]}
            </a>
          )}
        </For>
      </p>
      <div class={styles.link}>
        <TextField label={text.computer.link} value={props.pairing.link} readOnly onFocus={(event) => event.currentTarget.select()} />
        <Button icon="copy" onClick={() => void copy(props.pairing.link)}>
          {text.computer.copy}
        </Button>
      </div>
      <h3 class={styles.heading}>{text.phone.title}</h3>
      <div class={page.qr}>
        <img src={props.pairing.qrCode} alt={text.phone.qr} />
        <div>
          <Show when={props.pairing.trustUrl}>{(url) => <p class="soft small">{text.phone.trust({ url: url() })}</p>}</Show>
          <p class="soft small">{text.phone.steps({ url: `${publicOrigin()}/remote` })}</p>
          <p class={styles.code}>{props.pairing.code}</p>
          <p class="soft small">{text.secret}</p>
        </div>
      </div>
    </>
  );
}

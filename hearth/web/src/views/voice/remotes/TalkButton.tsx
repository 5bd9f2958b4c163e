// The page that turns a phone into a talk button for a call on another device. It needs no login.
import { createEffect, createSignal, type JSX, on, onCleanup, Show } from "solid-js";
import { type PollResult, StatusPoller } from "../../../actions/voice/remotes/poller.ts";
import { pair, RemoteSender } from "../../../actions/voice/remotes/sender.ts";
import type { RemoteAction } from "../../../core/voice/remotes/signals.ts";
import { talkButton as text } from "../../../i18n/remotes.ts";
import { remembered } from "../../../store/shell/kept.ts";
import { Button } from "../../../ui/Button.tsx";
import { TextField } from "../../../ui/Field.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { hash, navigate } from "../../../ui/router.ts";
import { attempt } from "../../../ui/toast.tsx";
import { keepScreenOn } from "../../../ui/wakeLock.ts";
import styles from "./remotes.module.css";

const [token, setToken] = remembered<string | null>("voice.remote", null);
const linkedCode = () => new URLSearchParams(hash()).get("code") ?? "";

export default function TalkButton(): JSX.Element {
  const [revoked, setRevoked] = createSignal(false);
  const unpair = () => {
    setRevoked(true);
    setToken(null);
  };
  return (
    <main class={styles.page}>
      <h1>{text.title}</h1>
      <Show when={!linkedCode() && token()} keyed fallback={<PairForm intro={revoked() ? text.states.revoked : text.intro} />}>
        {(paired) => <Controls token={paired} onRevoked={unpair} />}
      </Show>
    </main>
  );
}

/** Waits for a tap, so that a QR scanner's preview doesn't use up the code. */
function PairForm(props: { intro: string }): JSX.Element {
  const [code, setCode] = createSignal("");
  const [name, setName] = createSignal<string>(text.defaultName);
  const [busy, setBusy] = createSignal(false);
  createEffect(on(linkedCode, (linked) => setCode(linked)));
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    setBusy(true);
    if (await attempt(async () => setToken(await pair(code(), name())))) navigate("/remote", { replace: true });
    setBusy(false);
  };
  return (
    <form class={styles.stack} onSubmit={(event) => void submit(event)}>
      <p class="soft">{props.intro}</p>
      <TextField label={text.code} value={code()} required maxLength={32} autocomplete="off" autocapitalize="characters" spellcheck={false} onInput={(event) => setCode(event.currentTarget.value)} />
      <TextField label={text.name} value={name()} required maxLength={64} onInput={(event) => setName(event.currentTarget.value)} />
      <Button type="submit" kind="primary" busy={busy()}>
        {text.pair}
      </Button>
    </form>
  );
}

function stateOf(result: PollResult): keyof typeof text.states {
  if (typeof result === "string") return result;
  if (!result.in_call) return "noCall";
  if (result.self_deaf) return "deafened";
  return result.self_mute ? "muted" : "inCall";
}

function Controls(props: { token: string; onRevoked: () => void }): JSX.Element {
  const [result, setResult] = createSignal<PollResult>("connecting");
  const [delivered, setDelivered] = createSignal(true);
  const [held, setHeld] = createSignal(false);
  const sender = new RemoteSender(props.token, setDelivered);
  const poller = new StatusPoller(props.token, (next) => (next === "revoked" ? props.onRevoked() : setResult(next)));
  const state = () => stateOf(result());
  const deafened = () => state() === "deafened";
  const muted = () => state() === "muted" || deafened();
  const message = () => (delivered() || state() === "offline" ? state() : "lost");
  // Unlike a toggle, an explicit action matches its button even if the status is stale.
  const send = (action: RemoteAction) => void sender.send(action).then(() => poller.refresh());
  const pollWhileVisible = () => (document.hidden ? poller.stop() : poller.start());
  const hold = (down: boolean) => sender.hold(setHeld(down));
  const release = () => hold(false);
  const interruptions = ["blur", "pagehide", "visibilitychange"];
  for (const name of interruptions) addEventListener(name, release);
  addEventListener("visibilitychange", pollWhileVisible);
  pollWhileVisible();
  onCleanup(() => {
    removeEventListener("visibilitychange", pollWhileVisible);
    poller.stop();
    for (const name of interruptions) removeEventListener(name, release);
    sender.close();
  });
  keepScreenOn();
  return (
    <>
      <p class={["offline", "lost"].includes(message()) ? "bad" : "soft"} role="status">
        {text.states[message()]}
      </p>
      <button
        type="button"
        class={styles.talk}
        data-state={state()}
        aria-pressed={held()}
        onPointerDown={(event) => {
          if (event.button !== 0) return;
          event.currentTarget.setPointerCapture(event.pointerId);
          hold(true);
        }}
        onPointerUp={release}
        onPointerCancel={release}
        onLostPointerCapture={release}
        onKeyDown={(event) => (event.key === " " || event.key === "Enter") && hold(true)}
        onKeyUp={release}
        onBlur={release}
        onContextMenu={(event) => event.preventDefault()}
      >
        <Icon name={muted() ? "micOff" : "mic"} size={64} />
        {muted() ? text.muted : text.talk}
      </button>
      <div class={styles.toggles}>
        <Button data-repeats="toggle" icon={muted() ? "micOff" : "mic"} kind={muted() ? "bad" : "plain"} disabled={state() === "noCall"} onClick={() => send(muted() ? "unmute" : "mute")}>
          {muted() ? text.unmute : text.mute}
        </Button>
        <Button data-repeats="toggle" icon={deafened() ? "earsOff" : "ears"} kind={deafened() ? "bad" : "plain"} disabled={state() === "noCall"} onClick={() => send(deafened() ? "undeafen" : "deafen")}>
          {deafened() ? text.undeafen : text.deafen}
        </Button>
      </div>
    </>
  );
}

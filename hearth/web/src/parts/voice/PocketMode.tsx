// A black screen that ignores touches and stays awake, because a locked phone turns off a call's microphone.
import { createMemo, createSignal, type JSX, onCleanup, onMount, Show } from "solid-js";
import { canBeHeard, usesPushToTalk } from "../../actions/voice/voiceTalk.ts";
import { setCameraOn } from "../../actions/voice/voiceVideo.ts";
import { call } from "../../i18n/call.ts";
import { voice } from "../../i18n/voice.ts";
import { isInCall, own } from "../../store/voice/voice.ts";
import { coverPage } from "../../ui/cover.ts";
import { Icon } from "../../ui/Icon.tsx";
import { attempt } from "../../ui/toast.tsx";
import { keepScreenOn } from "../../ui/wakeLock.ts";
import { setInPocket } from "./pocket.ts";
import styles from "./PocketMode.module.css";
import { phaseWords } from "./VoiceNotes.tsx";

const text = call.pocket;

/** It outlasts the call, or the page would take touches inside the pocket. The screen can then sleep. */
export default function PocketMode(): JSX.Element {
  let dialog!: HTMLDialogElement;
  const isOpen = () => canBeHeard() && !usesPushToTalk();
  const unlock = () => setInPocket(false);
  coverPage();
  const needsScreen = createMemo(isInCall);
  const screenLock = createMemo(() => (needsScreen() ? keepScreenOn() : undefined));
  const maySleep = () => screenLock()?.() ?? false;
  onMount(() => {
    dialog.showModal();
    if (own.camera) void attempt(() => setCameraOn(false));
    if (!document.fullscreenEnabled || document.fullscreenElement) return;
    // Full screen hides the browser's and the system's buttons. It enters the top layer, so the dialog has to return above it.
    const entering = document.documentElement.requestFullscreen({ navigationUI: "hide" }).then(() => dialog.close());
    entering.catch(() => {});
    onCleanup(() => void entering.then(() => document.exitFullscreen()).catch(() => {}));
  });
  onCleanup(() => dialog.close());
  return (
    <dialog
      ref={(element) => (dialog = element)}
      class={styles.pocket}
      aria-label={text.title}
      data-call-controls
      onCancel={(event) => event.preventDefault()}
      // A page can refuse only the first of two Back gestures.
      onClose={() => dialog.isConnected && dialog.showModal()}
      onKeyDown={(event) => event.key === "Escape" && unlock()}
      onContextMenu={(event) => event.preventDefault()}
    >
      <div class={styles.status}>
        <Icon name={isOpen() ? "mic" : "micOff"} size={32} />
        <h2>{text.title}</h2>
        <p role="status">{isInCall() ? `${phaseWords()} · ${isOpen() ? text.unmuted : text.muted}` : voice.phase.failed}</p>
        <Show when={own.screen}>
          <p>{text.sharing}</p>
        </Show>
        <Show when={maySleep()} fallback={<p>{text.hint}</p>}>
          <p class={styles.warning} role="alert">
            {text.maySleep}
          </p>
        </Show>
      </div>
      <button type="button" class="unseen" onClick={unlock}>
        {text.exit}
      </button>
      <UnlockSlider onUnlock={unlock} />
    </dialog>
  );
}

/** A pocket taps and presses, but it doesn't drag a small handle along its whole track and let go there. */
function UnlockSlider(props: { onUnlock: () => void }): JSX.Element {
  const [offset, setOffset] = createSignal(0);
  let drag: { startX: number; length: number } | undefined;
  const start = ({ currentTarget: handle, pointerId, clientX }: PointerEvent & { currentTarget: HTMLElement }) => {
    handle.setPointerCapture(pointerId);
    drag = { startX: clientX, length: (handle.parentElement?.clientWidth ?? Infinity) - handle.offsetWidth };
  };
  const move = (point: { clientX: number } | undefined) => {
    if (drag && point) setOffset(Math.max(0, Math.min(drag.length, point.clientX - drag.startX)));
  };
  const cancel = () => {
    drag = undefined;
    setOffset(0);
  };
  const release = (point: { clientX: number } | undefined) => {
    move(point);
    const isAtEnd = drag !== undefined && offset() >= 0.9 * drag.length;
    cancel();
    if (isAtEnd) props.onUnlock();
  };
  return (
    <div class={styles.track} aria-hidden="true">
      <span
        class={styles.handle}
        style={{ translate: `${offset()}px` }}
        onPointerDown={start}
        onPointerMove={move}
        onPointerUp={release}
        // In full screen, Chromium can overlook `touch-action` and cancel the pointer. Touch events still arrive.
        onTouchMove={(event) => move(event.changedTouches[0])}
        onTouchEnd={(event) => release(event.changedTouches[0])}
        onTouchCancel={cancel}
      >
        <Icon name="lock" size={24} />
      </span>
      <span class={styles.label}>{text.slide}</span>
    </div>
  );
}

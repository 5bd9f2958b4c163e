// In place of the composer while a person records a voice message: listen first, then send or discard it.
import { createSignal, type JSX, onCleanup, onMount, Show } from "solid-js";
import { record, type Recorded, type Recorder as Running, sendRecorded } from "../../../actions/messages/media/recording.ts";
import { reasonOf } from "../../../core/api/refusal.ts";
import type { Id } from "../../../core/api/types.ts";
import { voiceRecording } from "../../../i18n/voiceRecording.ts";
import type { SentFile } from "../../../store/messages/outbox.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { say } from "../../../ui/toast.tsx";
import styles from "./Recorder.module.css";
import { Bars, minutes, VoiceMessage } from "../media/VoiceMessage.tsx";
import { watchNotice } from "../../../store/community/notice.ts";

const BARS = 60;

export default function Recorder(props: { channelId: Id; onSend: (file: SentFile, consent: boolean) => void; onClose: () => void }): JSX.Element {
  const [seconds, setSeconds] = createSignal(0);
  const [levels, setLevels] = createSignal<number[]>([]);
  const [taken, setTaken] = createSignal<{ recorded: Recorded; url: string } | null>(null);
  const [busy, setBusy] = createSignal(false);
  const consent = watchNotice(props.channelId);
  let running: Running | null = null;
  let closed = false;
  let box!: HTMLDivElement;
  const failed = (error: unknown) => say(reasonOf(error), true);
  const stop = async () => {
    const now = running;
    running = null;
    if (!now) return;
    const recorded = await now.end();
    if (!closed) setTaken({ recorded, url: URL.createObjectURL(recorded.file) });
  };
  onMount(async () => {
    box.focus();
    try {
      const begun = await record(
        (now, all) => {
          setSeconds(now);
          setLevels(Array.from({ length: BARS }, (_, i) => all[all.length - BARS + i] ?? 0));
        },
        () => void stop(),
      );
      if (closed) begun.drop();
      else running = begun;
    } catch (error) {
      failed(error);
      props.onClose();
    }
  });
  onCleanup(() => {
    closed = true;
    running?.drop();
    const old = taken();
    if (old) URL.revokeObjectURL(old.url);
  });
  const send = async () => {
    const { channelId } = props;
    setBusy(true);
    try {
      await stop();
      const ready = taken();
      if (!ready) return;
      const file = await sendRecorded(channelId, ready.recorded);
      if (closed) return;
      props.onSend(file, consent());
      props.onClose();
    } catch (error) {
      failed(error);
    } finally {
      setBusy(false);
    }
  };
  return (
    <div
      ref={box}
      class={styles.recorder}
      role="group"
      aria-label={voiceRecording.label}
      tabindex="-1"
      onKeyDown={(event) => {
        if (event.key === "Escape") props.onClose();
        else if (event.key === "Enter" && event.target === box) void send();
        else return;
        event.preventDefault();
        event.stopPropagation();
      }}
    >
      <IconButton icon="trash" label={voiceRecording.discard} tip="above" onClick={props.onClose} />
      <Show
        when={taken()}
        fallback={
          <>
            <span class={styles.dot} aria-hidden="true" />
            <span class={styles.time} role="timer" aria-label={voiceRecording.recording}>
              {minutes(seconds())}
            </span>
            <span class={styles.bars}>
              <Bars bars={levels()} played={1} />
            </span>
            <IconButton icon="stop" label={voiceRecording.stop} tip="above" disabled={seconds() === 0} onClick={() => void stop()} />
          </>
        }
      >
        {(one) => (
          <span class={styles.again}>
            <VoiceMessage url={one().url} seconds={one().recorded.seconds} waveform={one().recorded.waveform} />
          </span>
        )}
      </Show>
      <IconButton icon="send" label={busy() ? voiceRecording.sending : voiceRecording.send} tip="above" class={styles.send} disabled={busy() || (seconds() === 0 && !taken())} onClick={() => void send()} />
    </div>
  );
}

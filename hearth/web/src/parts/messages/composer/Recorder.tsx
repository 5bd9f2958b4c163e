// In place of the composer while a person records a voice message: listen first, then send or discard it.
import { createEffect, createRoot, createSignal, type JSX, onCleanup, onMount, Show } from "solid-js";
import { record, type Recorded, type Recorder as Running } from "../../../actions/messages/media/recording.ts";
import type { Written } from "../../../actions/messages/send.ts";
import { reasonOf } from "../../../core/api/refusal.ts";
import type { Id } from "../../../core/api/types.ts";
import { voiceRecording } from "../../../i18n/voiceRecording.ts";
import { replyingTo, replyPings, setReplyingTo } from "../../../store/messages/targets.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { say } from "../../../ui/toast.tsx";
import styles from "./Recorder.module.css";
import { Bars, minutes, VoiceMessage } from "../media/VoiceMessage.tsx";
import { watchNotice } from "../../../store/community/notice.ts";
import { hasVoiceDrafts, setVoiceDrafts, voiceDrafts } from "../../../store/messages/voiceDrafts.ts";
import { session } from "../../../store/users/session.ts";
import { keepScreenOn } from "../../../ui/wakeLock.ts";

const BARS = 60;

addEventListener("beforeunload", (event) => hasVoiceDrafts() && event.preventDefault());
createRoot(() => createEffect(() => session.phase === "out" && setVoiceDrafts(Object.keys(voiceDrafts), undefined)));

/** Leaving the conversation stops the microphone, and keeps the recording as a draft. */
export default function Recorder(props: { channelId: Id; onSend: (written: Written) => void; onClose: () => void }): JSX.Element {
  const [seconds, setSeconds] = createSignal(0);
  const [levels, setLevels] = createSignal<number[]>([]);
  const [taken, setTaken] = createSignal<{ recorded: Recorded; url: string } | null>(null);
  const [busy, setBusy] = createSignal(false);
  const { channelId, onSend, onClose } = props;
  const draft = voiceDrafts[channelId];
  const sawNotice = watchNotice(channelId);
  const consent = () => sawNotice() && (draft?.consent ?? true);
  const userId = session.me?.id;
  let result = draft?.recorded;
  let isFinished = false;
  const isWanted = () => !isFinished && session.phase === "in" && session.me?.id === userId;
  let running: Running | null = null;
  let closed = false;
  let box!: HTMLDivElement;
  const failed = (error: unknown) => say(reasonOf(error), true);
  const end = () => (result ??= running?.end());
  const stop = async () => {
    const recorded = await end();
    if (recorded && !closed && !busy() && !taken()) setTaken({ recorded, url: URL.createObjectURL(recorded.file) });
  };
  const keepDraft = () => {
    if (!result || !isWanted()) return;
    setVoiceDrafts(channelId, { recorded: result, consent: consent() });
  };
  const finish = () => {
    isFinished = true;
    if (!closed) onClose();
  };
  // A locked phone turns the microphone off.
  createEffect(() => !draft && !taken() && keepScreenOn());
  const warn = (event: Event) => event.preventDefault();
  addEventListener("beforeunload", warn);
  onMount(async () => {
    box.focus();
    if (draft) setVoiceDrafts(channelId, undefined);
    if (draft) return void stop();
    try {
      const begun = await record(
        (now, all) => {
          setSeconds(now);
          setLevels(Array.from({ length: BARS }, (_, i) => all[all.length - BARS + i] ?? 0));
        },
        () => void stop(),
      );
      if (closed) return begun.drop();
      running = begun;
      void begun.stopped.then(stop);
    } catch (error) {
      failed(error);
      finish();
    }
  });
  onCleanup(() => {
    closed = true;
    removeEventListener("beforeunload", warn);
    void stop();
    if (!busy()) keepDraft();
    const old = taken();
    if (old) URL.revokeObjectURL(old.url);
  });
  const send = async () => {
    if (busy()) return;
    setBusy(true);
    // The encoder can outlive this component.
    const [replyTo, ping] = [replyingTo(channelId)?.id, replyPings(channelId)];
    try {
      const recorded = await end();
      if (!recorded) return;
      if (isWanted()) {
        onSend({ recording: recorded, consent: consent(), ...(replyTo && { replyTo, ping }) });
        if (replyingTo(channelId)?.id === replyTo) setReplyingTo(channelId, null);
      }
      finish();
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
        if (event.key === "Escape") finish();
        else if (event.key === "Enter" && event.target === box) void send();
        else return;
        event.preventDefault();
        event.stopPropagation();
      }}
    >
      <IconButton icon="trash" label={voiceRecording.discard} tip="above" onClick={finish} />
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

// A player for voice messages, with a waveform, a position and a speed.
import { createSignal, For, type JSX, Show } from "solid-js";
import type { Attachment } from "../../../core/api/types.ts";
import { countdown } from "../../../core/time/duration.ts";
import { fileName } from "../../../core/messages/media/files.ts";
import { barsOf } from "../../../core/messages/media/waveform.ts";
import { files } from "../../../i18n/files.ts";
import { voice } from "../../../i18n/voice.ts";
import { speaker } from "../../../store/voice/voiceDevice.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { say } from "../../../ui/toast.tsx";
import { createProgress } from "../playback/progress.ts";
import { createSlot } from "../playback/slot.ts";
import { saveLinkOf, storedUrl } from "./sealed.ts";
import styles from "./VoiceMessage.module.css";

const BARS = 48;
const SPEEDS = [1, 1.5, 2];
const words = files.voice;

/** Return a length of time such as "0:07". */
export function minutes(seconds: number): string {
  return countdown(Math.round(seconds));
}

/** A waveform: the height of each bar is its volume. */
export function Bars(props: { bars: number[]; played?: number }): JSX.Element {
  return (
    <svg class={styles.bars} viewBox={`0 0 ${props.bars.length * 4} 32`} preserveAspectRatio="none" aria-hidden="true">
      <For each={props.bars}>
        {(bar, i) => {
          const height = () => 3 + bar * 27;
          return <rect x={i() * 4 + 0.75} width="2.5" rx="1" y={16 - height() / 2} height={height()} data-played={(props.played ?? 0) * props.bars.length > i() || undefined} />;
        }}
      </For>
    </svg>
  );
}

/** `file` is missing while a recording isn't sent yet. */
export function VoiceMessage(props: { url: string; seconds: number; waveform: string; file?: Attachment }): JSX.Element {
  const [broken, setBroken] = createSignal(false);
  let wasPressed = false;
  const own = (<audio src={props.url} preload="none" onPlay={() => setBroken(false)} onError={fail} />) as HTMLAudioElement;
  const slot = createSlot({ url: props.file?.sealed ? storedUrl(props.file) : props.url, title: words.label({ time: minutes(props.seconds) }), seconds: props.seconds, own });
  const audio = () => (slot.current()?.element as HTMLAudioElement | undefined) ?? own;
  const { isPlaying: playing, position: at, speed, toggle, seek } = createProgress(audio);
  // Recordings of browsers lack their length, so the message has it.
  const part = () => Math.min(1, at() / Math.max(0.1, props.seconds));
  function fail(): void {
    setBroken(true);
    // An element also fails unasked, as when the URL of a discarded recording is revoked.
    if (wasPressed) say(voice.unplayable, true);
  }
  const press = () => {
    wasPressed = true;
    if (speaker() && "setSinkId" in audio()) void audio().setSinkId(speaker()).catch(() => {});
    toggle();
  };
  const faster = () => {
    const next = SPEEDS[(SPEEDS.indexOf(speed()) + 1) % SPEEDS.length] as number;
    // Loading resets the speed to its default.
    Object.assign(audio(), { playbackRate: next, defaultPlaybackRate: next });
  };
  return (
    <div class={styles.message} role="group" aria-label={words.label({ time: minutes(props.seconds) })}>
      <IconButton icon={playing() ? "pause" : "play"} label={playing() ? words.pause : words.play} tip="above" class={styles.play} onClick={press} />
      <div class={styles.line}>
        <div class={styles.slot}>{slot.container}</div>
        <Bars bars={barsOf(props.waveform, BARS)} played={part()} />
        <input
          type="range"
          min="0"
          max={props.seconds}
          step="0.1"
          value={at()}
          aria-label={words.position}
          aria-valuetext={words.at({ at: minutes(at()), time: minutes(props.seconds) })}
          onInput={(event) => seek(event.currentTarget.valueAsNumber)}
        />
      </div>
      <span class={styles.time}>{broken() ? words.broken : minutes(playing() || at() > 0 ? at() : props.seconds)}</span>
      <button type="button" class={styles.speed} data-repeats aria-label={words.speed({ speed: speed() })} onClick={faster}>
        {speed()}×
      </button>
      <Show when={props.file}>
        {(file) => (
          <a class={styles.save} {...saveLinkOf(file(), fileName(file()))} aria-label={files.download} data-tip={files.download}>
            <Icon name="download" size={18} />
          </a>
        )}
      </Show>
    </div>
  );
}

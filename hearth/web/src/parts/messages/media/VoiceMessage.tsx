// A player for voice messages, with a waveform, a position and a speed.
import { createSignal, For, type JSX, onCleanup } from "solid-js";
import { countdown } from "../../../core/time/duration.ts";
import { barsOf } from "../../../core/messages/media/waveform.ts";
import { files } from "../../../i18n/files.ts";
import { voice } from "../../../i18n/voice.ts";
import { speaker } from "../../../store/voice/voiceDevice.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { say } from "../../../ui/toast.tsx";
import styles from "./VoiceMessage.module.css";

const BARS = 48;
const SPEEDS = [1, 1.5, 2];
const words = files.voice;

/** The message that plays; starting another one pauses it. */
let heard: HTMLAudioElement | null = null;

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

export function VoiceMessage(props: { url: string; seconds: number; waveform: string }): JSX.Element {
  const [playing, setPlaying] = createSignal(false);
  const [at, setAt] = createSignal(0);
  const [speed, setSpeed] = createSignal(1);
  const [broken, setBroken] = createSignal(false);
  let audio: HTMLAudioElement | null = null;
  let frame = 0;
  // Recordings of browsers lack their length, so the message has it.
  const part = () => Math.min(1, at() / Math.max(0.1, props.seconds));
  const follow = () => {
    if (!audio) return;
    setAt(audio.currentTime);
    if (!audio.paused) frame = requestAnimationFrame(follow);
  };
  const sound = () => {
    if (audio) return audio;
    const made = new Audio();
    made.src = props.url;
    made.onplay = () => {
      if (heard && heard !== made) heard.pause();
      heard = made;
      setPlaying(true);
      follow();
    };
    made.onpause = () => setPlaying(false);
    made.onended = () => {
      setPlaying(false);
      made.currentTime = 0;
      setAt(0);
    };
    made.onerror = () => {
      // The next press tries again with a new element.
      audio = null;
      setPlaying(false);
      setBroken(true);
      say(voice.unplayable, true);
    };
    setBroken(false);
    if (speaker() && "setSinkId" in made) void made.setSinkId(speaker()).catch(() => {});
    audio = made;
    return made;
  };
  const toggle = () => {
    const one = sound();
    one.playbackRate = speed();
    if (one.paused) void one.play().catch(() => {});
    else one.pause();
  };
  const faster = () => {
    setSpeed(SPEEDS[(SPEEDS.indexOf(speed()) + 1) % SPEEDS.length] as number);
    if (audio) audio.playbackRate = speed();
  };
  onCleanup(() => {
    cancelAnimationFrame(frame);
    audio?.pause();
    if (heard === audio) heard = null;
  });
  return (
    <div class={styles.message} data-playing={playing() || undefined} role="group" aria-label={words.label({ time: minutes(props.seconds) })}>
      <IconButton icon={playing() ? "pause" : "play"} label={playing() ? words.pause : words.play} tip="above" class={styles.play} onClick={toggle} />
      <div class={styles.line}>
        <Bars bars={barsOf(props.waveform, BARS)} played={part()} />
        <input
          type="range"
          min="0"
          max={props.seconds}
          step="0.1"
          value={at()}
          aria-label={words.position}
          aria-valuetext={words.at({ at: minutes(at()), time: minutes(props.seconds) })}
          onInput={(event) => {
            sound().currentTime = Number(event.currentTarget.value);
            setAt(Number(event.currentTarget.value));
          }}
        />
      </div>
      <span class={styles.time}>{broken() ? words.broken : minutes(playing() || at() > 0 ? at() : props.seconds)}</span>
      <button type="button" class={styles.speed} aria-label={words.speed({ speed: speed() })} onClick={faster}>
        {speed()}×
      </button>
    </div>
  );
}

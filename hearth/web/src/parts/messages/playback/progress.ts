// The state of a media element as signals.
import { type Accessor, createEffect, createSignal, onCleanup } from "solid-js";

const EVENTS = ["play", "pause", "ended", "timeupdate", "seeking", "durationchange", "ratechange", "emptied"];

export interface Progress {
  isPlaying: Accessor<boolean>;
  /** In seconds, like the duration, which is 0 while it's unknown. */
  position: Accessor<number>;
  duration: Accessor<number>;
  speed: Accessor<number>;
  toggle: () => void;
  seek: (seconds: number) => void;
}

export function createProgress(element: Accessor<HTMLMediaElement>): Progress {
  const [isPlaying, setPlaying] = createSignal(false);
  const [position, setPosition] = createSignal(0);
  const [duration, setDuration] = createSignal(0);
  const [speed, setSpeed] = createSignal(1);
  createEffect(() => {
    const media = element();
    const read = () => {
      setPlaying(!media.paused && !media.error);
      setPosition(media.ended ? 0 : media.currentTime);
      setDuration(Number.isFinite(media.duration) ? media.duration : 0);
      setSpeed(media.playbackRate);
    };
    read();
    for (const name of EVENTS) media.addEventListener(name, read);
    onCleanup(() => EVENTS.forEach((name) => media.removeEventListener(name, read)));
  });
  function toggle(): void {
    const media = element();
    // A failed element stays failed until it loads again.
    if (media.error) media.load();
    if (media.paused) media.play().catch(() => {});
    else media.pause();
  }
  function seek(seconds: number): void {
    element().currentTime = seconds;
    setPosition(seconds);
  }
  return { isPlaying, position, duration, speed, toggle, seek };
}

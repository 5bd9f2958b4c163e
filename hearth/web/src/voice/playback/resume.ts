// Restarts playback that an autoplay policy, a phone call or an unplugged headset has stopped.

type Source = AudioContext | HTMLMediaElement;

/** The events in which WebKit lets audio start. The start of a touch isn't one. */
export const GESTURES = ["pointerup", "click", "keydown"];
const FROZEN_MS = 1_500;

const sources = new Set<Source>();
const clocks = new WeakMap<AudioContext, { time: number; seenAt: number }>();

/** After an interruption, iOS can report a context as running while its clock stands still. */
function isFrozen(context: AudioContext): boolean {
  const clock = clocks.get(context);
  if (clock?.time === context.currentTime) return performance.now() - clock.seenAt > FROZEN_MS;
  clocks.set(context, { time: context.currentTime, seenAt: performance.now() });
  return false;
}

/** Safari has the additional state "interrupted". */
const isStopped = (source: Source) => ("paused" in source ? source.paused : source.state !== "running" || isFrozen(source));

async function restart(source: Source): Promise<void> {
  if ("paused" in source) return source.play();
  if (source.state === "running") await source.suspend();
  return source.resume();
}

/** Try to restart everything that has stopped, and return whether any of it was audio. */
export function resumeAudio(): boolean {
  const stopped = [...sources].filter(isStopped);
  // If the browser refuses, the next user gesture tries again.
  for (const source of stopped) restart(source).catch(() => {});
  return stopped.some((source) => !("videoWidth" in source));
}

/** Keep a source playing until the returned function is called. */
export function keepPlaying(source: Source): () => void {
  sources.add(source);
  for (const type of [...GESTURES, "visibilitychange"]) document.addEventListener(type, resumeAudio, true);
  return () => sources.delete(source);
}

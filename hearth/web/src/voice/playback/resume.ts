// Restarts call audio that an autoplay policy, a phone call or an unplugged headset has stopped.

type Source = AudioContext | HTMLAudioElement;

const sources = new Set<Source>();

/** Safari has the additional state "interrupted". */
const isStopped = (source: Source) => ("paused" in source ? source.paused : source.state !== "running");

/** Try to restart all stopped audio, and return whether there was any. */
export function resumeAudio(): boolean {
  const stopped = [...sources].filter(isStopped);
  for (const source of stopped) {
    // If the browser refuses, the next user gesture tries again.
    ("paused" in source ? source.play() : source.resume()).catch(() => {});
  }
  return stopped.length > 0;
}

/** Keep a source playing until the returned function is called. */
export function keepPlaying(source: Source): () => void {
  sources.add(source);
  for (const type of ["pointerup", "click", "keydown", "visibilitychange"]) {
    document.addEventListener(type, resumeAudio, true);
  }
  return () => sources.delete(source);
}

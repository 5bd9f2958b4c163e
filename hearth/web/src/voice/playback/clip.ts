// Plays a short audio file at a chosen volume, with or without a gesture.
import { linkTimeout } from "../../core/api/link.ts";
import { setsVolume } from "./setsVolume.ts";
import { overrideSilentSwitch } from "./callMode.ts";
import { wakeEffects } from "./effects.ts";

const LOAD_TIMEOUT_MS = 20_000;

export interface Clip {
  /** A URL, or a file that hasn't been uploaded yet. */
  source: string | Blob;
  /** From 0 to 1. */
  volume: number;
  speaker: string;
  maxMs: number;
  signal: AbortSignal;
}

async function playInElement(audio: HTMLAudioElement, { source, volume, speaker, maxMs, signal }: Clip): Promise<void> {
  audio.src = typeof source === "string" ? source : URL.createObjectURL(source);
  audio.volume = volume;
  // If the speaker is gone, the default plays.
  if (speaker && "setSinkId" in audio) audio.setSinkId(speaker).catch(() => {});
  const stop = () => {
    audio.pause();
    if (typeof source !== "string") URL.revokeObjectURL(audio.src);
  };
  signal.addEventListener("abort", stop);
  await audio.play().finally(() => setTimeout(stop, maxMs));
}

async function playInContext({ source, volume, speaker, maxMs, signal }: Clip): Promise<void> {
  const file = typeof source === "string" ? await fetch(source, { signal: linkTimeout(LOAD_TIMEOUT_MS) }) : source;
  const data = await file.arrayBuffer();
  const context = await wakeEffects(speaker);
  if (!context) return;
  const node = new AudioBufferSourceNode(context, { buffer: await context.decodeAudioData(data) });
  if (signal.aborted) return;
  node.onended = overrideSilentSwitch();
  node.connect(new GainNode(context, { gain: volume })).connect(context.destination);
  node.start(0, 0, maxMs / 1000);
  signal.addEventListener("abort", () => node.stop());
}

/** Start a clip. Rejects if the file can't be loaded or decoded. */
export async function playClip(clip: Clip): Promise<void> {
  const audio = new Audio();
  if (!setsVolume(audio)) return playInContext(clip);
  // Only an element can choose its speaker in every browser, but WebKit wants a gesture for each one.
  await playInElement(audio, clip).catch(() => (clip.signal.aborted ? undefined : playInContext(clip)));
}

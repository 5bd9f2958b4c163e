// How this device speaks and hears: its microphone, speaker and camera, and the volume of each person.
// A change in any tab reaches the tab that has the call.
import { createSignal } from "solid-js";
import { DEFAULT_STREAM_QUALITY } from "../../core/voice/quality.ts";
import type { Id } from "../../core/api/types.ts";
import type { Noise, Treatment } from "../../voice/devices.ts";
import { read, sharedByTabs } from "../shell/kept.ts";

export type { Noise };
export type Mode = "activity" | "push";

export const [mode, setMode] = sharedByTabs<Mode>("voice.mode", "activity");
/** Quieter sound is not sent, in dB below full scale. The lowest value sends everything. */
export const [threshold, setThreshold] = sharedByTabs<number>("voice.threshold", -60);
/** Whether the threshold follows the background noise. A user who has chosen one keeps it. */
export const [autoThreshold, setAutoThreshold] = sharedByTabs<boolean>("voice.autoThreshold", read("voice.threshold", null) === null);
/** Both are in percent. */
export const [inputVolume, setInputVolume] = sharedByTabs<number>("voice.inputVolume", 100);
export const [outputVolume, setOutputVolume] = sharedByTabs<number>("voice.outputVolume", 100);
/** The push-to-talk key, as `KeyboardEvent.code`. */
export const [pushKey, setPushKey] = sharedByTabs<string>("voice.key", "Backquote");
/** The same for speaking with priority, or "" for none. */
export const [priorityKey, setPriorityKey] = sharedByTabs<string>("voice.priorityKey", "");
export const [microphone, setMicrophone] = sharedByTabs<string>("voice.microphone", "");
export const [speaker, setSpeaker] = sharedByTabs<string>("voice.speaker", "");
export const [camera, setCamera] = sharedByTabs<string>("voice.camera", "");
export const [blur, setBlur] = sharedByTabs<boolean>("voice.blur", false);
export const [echo, setEcho] = sharedByTabs<boolean>("voice.echo", true);
// Older versions stored true for the browser's own suppression, and false for none.
const [keptNoise, setNoise] = sharedByTabs<Noise | boolean | null>("voice.noise", null);
export { setNoise };
/** Whether strong suppression is chosen but does not work, so that the browser's own is used. */
export const [plainNoise, setPlainNoise] = createSignal(false);
export const [gain, setGain] = sharedByTabs<boolean>("voice.gain", true);
/** Whether the microphone is sent as it is, whatever the settings for speech say. */
export const [music, setMusic] = sharedByTabs<boolean>("voice.music", false);
export const [sounds, setSounds] = sharedByTabs<boolean>("voice.sounds", true);
/** Whether private calls may use a direct connection, which shows each person the other's IP address. */
export const [direct, setDirect] = sharedByTabs<boolean>("voice.direct", false);
/** The volume of other people in percent; 0 is muted. People at 100 are left out. */
export const [volumes, setVolumes] = sharedByTabs<Record<Id, number>>("voice.volumes", {});
/** The same for the sound of their screens. */
export const [streamVolumes, setStreamVolumes] = sharedByTabs<Record<Id, number>>("voice.streamVolumes", {});
export const [streamQuality, setStreamQuality] = sharedByTabs("voice.streamQuality", DEFAULT_STREAM_QUALITY);
/** The ID of the input device that supplies a stream's audio, `SCREEN_AUDIO`, or "" for automatic. */
export const [streamInput, setStreamInput] = sharedByTabs<string>("voice.streamInput", "");
/** Whether the person is muted or deafened by choice, in this call and the next. */
export const [muted, setMuted] = sharedByTabs<boolean>("voice.muted", false);
export const [deafened, setDeafened] = sharedByTabs<boolean>("voice.deafened", false);
/** The last voice session of any tab in this browser. Every other session belongs to another device. */
export const [browserSessionId, setBrowserSessionId] = sharedByTabs<string>("voice.session", "");

/** Settings that stay after a log-out, because they belong to the device. */
export const VOICE_DEVICE = ["voice.mode", "voice.threshold", "voice.autoThreshold", "voice.inputVolume", "voice.outputVolume", "voice.key", "voice.priorityKey", "voice.microphone", "voice.speaker", "voice.camera", "voice.blur", "voice.echo", "voice.noise", "voice.gain", "voice.music", "voice.sounds", "voice.soundboard", "voice.streamQuality", "voice.streamInput"];

/** The threshold that sends everything. */
export const LOWEST_DB = -80;

/** Return the noise suppression that the user has picked, if any. */
export function chosenNoise(): Noise | null {
  const kept = keptNoise();
  if (typeof kept !== "boolean") return kept;
  return kept ? "browser" : "none";
}

/** Return the noise suppression for calls. Phones and tablets have their own, and run on a battery. */
export function noise(): Noise {
  return chosenNoise() ?? (globalThis.matchMedia?.("(pointer: coarse)").matches ? "browser" : "strong");
}

/** Return how the microphone is processed. */
export function treatment(suppression: Noise = noise()): Treatment {
  if (music()) return { echo: echo(), noise: "none", gain: false };
  return { echo: echo(), noise: suppression, gain: gain() };
}

/** Return the threshold of voice activity, or null for the automatic one. */
export function gateThreshold(): number | null {
  if (music()) return LOWEST_DB;
  return autoThreshold() ? null : threshold();
}

export function volumeOf(userId: Id): number {
  return volumes()[userId] ?? 100;
}

export function changeVolume(userId: Id, percent: number): void {
  const { [userId]: _, ...others } = volumes();
  setVolumes(percent === 100 ? others : { ...others, [userId]: percent });
}

export function streamVolumeOf(userId: Id): number {
  return streamVolumes()[userId] ?? 100;
}

export function changeStreamVolume(userId: Id, percent: number): void {
  const { [userId]: _, ...others } = streamVolumes();
  setStreamVolumes(percent === 100 ? others : { ...others, [userId]: percent });
}

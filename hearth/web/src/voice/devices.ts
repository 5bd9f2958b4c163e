// Microphones, speakers, cameras and screens: listing them, opening them, and explaining failures.
import { applyBlur } from "../core/voice/blur.ts";
import { DEFAULT_STREAM_QUALITY, screenConstraints, type StreamQuality } from "../core/voice/quality.ts";
import { isCompanionDevice } from "../core/voice/streamAudio.ts";
import { voiceDevices as text } from "../i18n/voiceDevices.ts";
import { obstacle, type Task } from "./features.ts";
import type { Failure } from "./machine.ts";

export interface Device {
  id: string;
  name: string;
}

export interface Devices {
  inputs: Device[];
  outputs: Device[];
  cameras: Device[];
}

/** Names are generic until the person has allowed a device. */
export async function listDevices(): Promise<Devices> {
  const all = (await navigator.mediaDevices?.enumerateDevices()) ?? [];
  const of = (kind: MediaDeviceKind, name: (values: { number: number }) => string) =>
    all
      .filter((one) => one.kind === kind && one.deviceId !== "default" && one.deviceId !== "communications" && one.deviceId !== "")
      .map((one, i) => ({ id: one.deviceId, name: one.label || name({ number: i + 1 }) }));
  return { inputs: of("audioinput", text.names.microphone), outputs: of("audiooutput", text.names.speaker), cameras: of("videoinput", text.names.camera) };
}

/** Call `changed` when a device is connected or removed, or the permission changes. Returns a function that stops this. */
export function onDevices(changed: () => void): () => void {
  const over = new AbortController();
  const { signal } = over;
  navigator.mediaDevices?.addEventListener("devicechange", changed, { signal });
  // Some browsers do not report permissions.
  void navigator.permissions
    ?.query({ name: "microphone" as PermissionName })
    .then((allowed) => allowed.addEventListener("change", changed, { signal }))
    .catch(() => {});
  return () => over.abort();
}

export type Thing = "microphone" | "camera" | "screen";

/** A device that could not be opened. */
export class NoDevice extends Error {
  readonly failure: Failure;
  /** The browser's name for the error. */
  readonly reason: string;

  constructor(failure: Failure, reason = "") {
    super(`${failure.text} ${failure.way}`);
    this.failure = failure;
    this.reason = reason;
  }
}

/** Explain why a device could not be opened. `name` is the browser's name for the error. */
export function why(name: string, thing: Thing): Failure {
  switch (name) {
    case "NotAllowedError":
    case "SecurityError":
      return { text: text.blocked[thing], way: text.blocked.way, again: true };
    case "NotReadableError":
    case "AbortError":
      return { text: text.busy[thing], way: text.busy.way, again: true };
    case "NotFoundError":
    case "OverconstrainedError":
      return { text: text.missing[thing], way: text.missing.way, again: true };
    default:
      return { text: text.failed[thing]({ reason: name || text.unknown }), way: text.failed.way, again: true };
  }
}

/** Throw `NoDevice` if this browser lacks a feature that a task needs. */
export function need(task: Task): void {
  const missing = obstacle(task);
  if (missing) throw new NoDevice(missing);
}

async function get(thing: Thing, ask: () => Promise<MediaStream>): Promise<MediaStream> {
  need(thing === "microphone" ? "speak" : thing);
  try {
    return await ask();
  } catch (error) {
    const reason = error instanceof Error ? error.name : "";
    throw new NoDevice(why(reason, thing), reason);
  }
}

/** Open the chosen device, or any other if it is gone. */
async function chosen(thing: Thing, id: string, ask: (which: { deviceId?: ConstrainDOMString }) => Promise<MediaStream>): Promise<MediaStream> {
  if (!id) return get(thing, () => ask({}));
  try {
    return await get(thing, () => ask({ deviceId: { exact: id } }));
  } catch (error) {
    if (error instanceof NoDevice && /NotFound|Overconstrained/.test(error.reason)) return get(thing, () => ask({}));
    throw error;
  }
}

/** Noise suppression: none, the browser's own, or the strong one of `suppression/`. */
export type Noise = "none" | "browser" | "strong";

export interface Treatment {
  echo: boolean;
  noise: Noise;
  gain: boolean;
}

/** Firefox also lists PulseAudio's monitors, which carry what the speakers play. */
const isMicrophone = ({ name }: Device): boolean => !isCompanionDevice(name) && !name.startsWith("Monitor of ");

/** Open a microphone. The companion's device can become the system's default, but it counts only if it was chosen. */
export function openMicrophone(id: string, treat: Treatment): Promise<MediaStream> {
  const ask = (which: MediaTrackConstraints) =>
    navigator.mediaDevices.getUserMedia({
      audio: { ...which, echoCancellation: treat.echo, noiseSuppression: treat.noise === "browser", autoGainControl: treat.gain, channelCount: 1 },
    });
  return chosen("microphone", id, async (which) => {
    const media = await ask(which);
    const track = media.getAudioTracks()[0];
    if (which.deviceId || !track) return media;
    const { inputs } = await listDevices();
    const microphones = inputs.filter(isMicrophone);
    // Chromium on Linux doesn't tell what its default is. With several microphones, only the system knows the right one.
    const isSuspect = track.getSettings().deviceId === "default" && inputs.some(({ name }) => isCompanionDevice(name)) && microphones.length <= 1;
    if (!isSuspect && !isCompanionDevice(track.label)) return media;
    track.stop();
    if (!microphones[0]) throw new DOMException("no microphone", "NotFoundError");
    return ask({ deviceId: { exact: microphones[0].id } });
  });
}

const UNPROCESSED = { echoCancellation: false, noiseSuppression: false, autoGainControl: false };

/** Open an input device for a stream. No other device may stand in for it, because that would be a microphone. */
export function openStreamInput(id: string): Promise<MediaStream> {
  return get("microphone", () => navigator.mediaDevices.getUserMedia({ audio: { ...UNPROCESSED, deviceId: { exact: id }, channelCount: 2 } }));
}

/** A camera that refuses the blur opens without it. The call checks that before it sends a frame. */
async function askForCamera(which: MediaTrackConstraints, blur: boolean): Promise<MediaStream> {
  const media = await navigator.mediaDevices.getUserMedia({ video: { ...which, width: { ideal: 1280 }, height: { ideal: 720 }, frameRate: { ideal: 30, max: 30 } } });
  if (blur) await applyBlur(media, true).catch(() => {});
  return media;
}

export function openCamera(id: string, blur: boolean): Promise<MediaStream> {
  return chosen("camera", id, (which) => askForCamera(which, blur));
}

/** Open the camera on the other side. A phone has several lenses on each, so the next device serves only if the side is unknown. */
export async function openOppositeCamera({ facingMode, deviceId }: MediaTrackSettings, blur: boolean): Promise<MediaStream> {
  if (facingMode) return get("camera", () => askForCamera({ facingMode: { exact: facingMode === "user" ? "environment" : "user" } }, blur));
  const { cameras } = await listDevices();
  const next = cameras[(cameras.findIndex(({ id }) => id === deviceId) + 1) % cameras.length];
  return openCamera(next?.id ?? "", blur);
}

/** Options that TypeScript does not know yet. */
interface ScreenOptions extends DisplayMediaStreamOptions {
  audio: MediaTrackConstraints & { restrictOwnAudio: boolean };
  systemAudio: "include" | "exclude";
  windowAudio: "window" | "exclude";
}

/** Return the options for sharing a screen. The sound of the whole system contains the call's own voices, which
 * `restrictOwnAudio` removes. Browsers without it may share only the sound of tabs. That covers windows too:
 * where Chromium can't capture one application's sound, it offers the whole system's instead. */
export function screenOptions(supported: { restrictOwnAudio?: boolean }, quality = DEFAULT_STREAM_QUALITY): ScreenOptions {
  return {
    video: screenConstraints(quality),
    audio: { ...UNPROCESSED, restrictOwnAudio: true },
    systemAudio: supported.restrictOwnAudio ? "include" : "exclude",
    windowAudio: supported.restrictOwnAudio ? "window" : "exclude",
  };
}

/** Return whether a screen's sound includes the call. Chromium accepts `restrictOwnAudio` even where it can't apply it, as on Windows 10. */
function includesCall(track: MediaStreamTrack): boolean {
  const { deviceId = "", restrictOwnAudio } = track.getSettings() as MediaTrackSettings & { restrictOwnAudio?: boolean };
  // That is Chromium's name for the system's output.
  return deviceId.startsWith("loopback") && !restrictOwnAudio;
}

/** Open a screen, a window or a tab. Returns null if the person cancels. `notify` tells them why their sound is left out. */
export async function openScreen(quality: StreamQuality, notify: (message: string) => void): Promise<MediaStream | null> {
  try {
    const media = await get("screen", () => navigator.mediaDevices.getDisplayMedia(screenOptions(navigator.mediaDevices.getSupportedConstraints() as { restrictOwnAudio?: boolean }, quality)));
    for (const track of media.getVideoTracks()) track.contentHint = quality.contentHint;
    for (const track of media.getAudioTracks().filter(includesCall)) {
      track.stop();
      media.removeTrack(track);
      notify(text.soundLeftOut);
    }
    return media;
  } catch (error) {
    if (error instanceof NoDevice && error.reason === "NotAllowedError") return null;
    throw error;
  }
}

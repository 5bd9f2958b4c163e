// Cameras and screens: sharing your own, and watching those of others.
import { createEffect, createRoot, on, onCleanup } from "solid-js";
import { applyBlur, isBlurred } from "../../core/voice/blur.ts";
import { screenConstraints, type StreamQuality } from "../../core/voice/quality.ts";
import { findStreamInput, isCompanionDevice } from "../../core/voice/streamAudio.ts";
import { reasonOf } from "../../core/api/refusal.ts";
import { voice as text } from "../../i18n/voice.ts";
import { may } from "../../store/guilds/channels.ts";
import { watchOtherTabs } from "../../store/shell/kept.ts";
import { isStage, myChannel, own, ownIs, silenced } from "../../store/voice/voice.ts";
import { blur, camera, setBlur, setCamera, setStreamQuality, streamInput, streamQuality } from "../../store/voice/voiceDevice.ts";
import { popped, setNotice, setPopped, setStreamedDevice, setUnblurredCamera, setWatched, watched, watchNothing } from "../../store/voice/voiceRoom.ts";
import type { Shows } from "../../voice/talk.ts";
import { currentTalk, sendFlags } from "./voiceTalk.ts";

const loadDevices = () => import("../../voice/devices.ts");
/** The size of each video on the page in pixels, by SSRC. */
const onPage: Record<"room" | "floating", Record<string, number>> = { room: {}, floating: {} };
/** The IDs of the cameras that the user has agreed to show without blur in this call. */
const allowedWithoutBlur = new Set<string>();

const turnCameraOn = () => setCameraOn(true);
const cameraIdOf = (media: MediaStream): string => media.getVideoTracks()[0]?.getSettings().deviceId ?? "";

function isForbidden(): boolean {
  const channel = myChannel();
  return Boolean(channel?.guild_id && !may(channel, "STREAM"));
}

/** Turn the camera on or off. Throws `NoDevice`. */
export async function setCameraOn(on: boolean): Promise<void> {
  const { channelId } = own;
  await show("camera", on ? await (await loadDevices()).openCamera(camera(), blur()) : null, channelId);
}

/** Share the screen, window or tab that the person chooses, or stop sharing. Throws `NoDevice`. */
export async function setScreenOn(on: boolean): Promise<void> {
  const { channelId } = own;
  const media = on ? await (await loadDevices()).openScreen(streamQuality(), (message) => void explainSilence(message)) : null;
  if (media || !on) await show("screen", media, channelId);
}

/** Say why a screen's own audio is left out, unless a device replaces it anyway. */
async function explainSilence(message: string): Promise<void> {
  const { inputs } = await (await loadDevices()).listDevices();
  if (!findStreamInput(inputs, streamInput())) setNotice(message);
}

/** Give a shared screen the audio of the chosen input device, until the current effect is cleaned up. */
function followStreamInput(screen: MediaStream): void {
  function changed(input?: { name: string }): void {
    if (own.screen !== screen) return;
    setStreamedDevice(input && !isCompanionDevice(input.name) ? { name: input.name } : null);
    void currentTalk()?.show("screen", screen);
  }
  const refused = (input: { name: string }) => own.screen === screen && setStreamedDevice({ name: input.name, isRefused: true });
  const listener = { changed, refused, notify: setNotice };
  createEffect(on(streamInput, () => setStreamedDevice((device) => (device?.isRefused ? null : device))));
  onCleanup(() => setStreamedDevice(null));
  const loading = import("../../voice/streamAudio.ts").then(({ StreamAudio }) => new StreamAudio(screen, listener));
  createEffect(on(streamInput, (choice) => void loading.then((audio) => audio.choose(choice))));
  onCleanup(() => void loading.then((audio) => audio.close()));
}

/** Change the quality of screen sharing, also while it is live. */
export async function changeStreamQuality(change: Partial<StreamQuality>): Promise<void> {
  const quality = { ...streamQuality(), ...change };
  setStreamQuality(quality);
  for (const track of own.screen?.getVideoTracks() ?? []) {
    track.contentHint = quality.contentHint;
    await track.applyConstraints(screenConstraints(quality));
  }
}

/** Blur the camera's background or stop that, also in a preview. The setting turns on only if the cameras obey. */
export async function changeBlur(on: boolean, preview: MediaStream | null = null): Promise<void> {
  // The setting goes first, or the camera would count as one that has lost its blur.
  if (!on) setBlur(false);
  await Promise.all([applyBlur(own.camera, on), applyBlur(preview, on)]);
  setBlur(on);
  allowedWithoutBlur.clear();
  await recheckBlur();
}

/** Return whether a camera would show a background that the user wants hidden. */
function lacksBlur(media: MediaStream): boolean {
  return blur() && !isBlurred(media) && !allowedWithoutBlur.has(cameraIdOf(media));
}

/** Turn the camera off, and ask whether to use this one without blur. `retry` opens it again. */
function withholdCamera(media: MediaStream, retry: () => Promise<void>): Promise<void> {
  const deviceId = cameraIdOf(media);
  stop(media);
  setUnblurredCamera({
    turnOn() {
      allowedWithoutBlur.add(deviceId);
      return retry();
    },
  });
  return show("camera", null);
}

async function recheckBlur(): Promise<void> {
  if (own.camera?.active && lacksBlur(own.camera)) await withholdCamera(own.camera, turnCameraOn);
}

function isLive(media: MediaStream, deviceId: string): boolean {
  return media.active && cameraIdOf(media) === deviceId;
}

/** Switch between the front and the back camera, and remember the choice. If the other one fails, the first returns. */
export async function flipCamera(): Promise<void> {
  const previous = own.camera;
  // During a switch, the previous camera has stopped already.
  if (!previous?.active) return;
  const settings = previous.getVideoTracks()[0]?.getSettings() ?? {};
  stop(previous);
  const media = await (await loadDevices()).openOppositeCamera(settings, blur()).catch((error: unknown) => {
    setNotice(reasonOf(error));
    return null;
  });
  if (own.camera !== previous) return stop(media);
  if (!media) return switchCamera();
  const deviceId = cameraIdOf(media);
  const shown = show("camera", media, own.channelId, () => {
    setCamera(deviceId);
    return turnCameraOn();
  });
  if (own.camera === media) setCamera(deviceId);
  await shown;
}

/** Replace a running camera with the chosen one. */
async function switchCamera(): Promise<void> {
  const previous = own.camera;
  const deviceId = camera();
  if (!previous || isLive(previous, deviceId)) return;
  // Phones open only one camera at a time.
  stop(previous);
  const media = await (await loadDevices()).openCamera(deviceId, blur()).catch((error: unknown) => {
    setNotice(reasonOf(error));
    return null;
  });
  if (own.camera === previous && camera() === deviceId) await show("camera", media);
  else stop(media);
}

/** Show video, or stop. It outlives a lost connection, and the next one shows it again. `retry` is for `withholdCamera`. */
async function show(what: keyof Shows, media: MediaStream | null, channelId = own.channelId, retry = turnCameraOn): Promise<void> {
  // The user may have changed channels, or been moved, while the browser asked for permission.
  if (["none", "failed"].includes(own.phase) || channelId !== own.channelId) return stop(media);
  if (what === "camera" && media && lacksBlur(media)) return withholdCamera(media, retry);
  stop(own[what]);
  ownIs({ [what]: media });
  const track = media?.getVideoTracks()[0];
  if (track) {
    // The system's own controls can turn the blur off.
    track.addEventListener("configurationchange", () => void recheckBlur());
    track.onended = () => {
      if (own[what] !== media) return;
      setNotice(text.ended[what]);
      void show(what, null);
    };
  }
  const talk = currentTalk();
  if (!talk) return;
  // The server turns off a forbidden camera itself, and would take the same flags as a wish to reconnect.
  if (what === "camera") sendFlags(isForbidden());
  await talk.show(what, media);
}

/** Stop the camera and the screen. */
export function hide(): void {
  stop(own.camera);
  stop(own.screen);
  ownIs({ camera: null, screen: null });
  allowedWithoutBlur.clear();
  setUnblurredCamera(null);
}

function stop(media: MediaStream | null): void {
  media?.getTracks().forEach((track) => track.stop());
}

/** Watch somebody's screen, or stop watching, also in the separate window. */
export function watch(ssrc: number, on: boolean): void {
  if (!on && popped()?.ssrc === ssrc) setPopped(null);
  setWatched(on ? [...new Set([...watched(), ssrc])] : watched().filter((one) => one !== ssrc));
}

/** Note which video is on the page, and how large. The server sends no more than that. */
export function wantPictures(view: keyof typeof onPage, pixels: Record<string, number>): void {
  onPage[view] = pixels;
  want();
}

/** Ask for the video on the page and in the separate window, which stays open on other pages. */
function want(): void {
  const apart = popped();
  const shown = { ...onPage.floating, ...onPage.room };
  currentTalk()?.want(apart?.ssrc ? { ...shown, [apart.ssrc]: Math.max(shown[apart.ssrc] ?? 0, apart.pixels) } : shown);
}

/** Apply a setting that another tab has changed, if the video doesn't follow it by itself. */
function followOtherTab(setting: string): void {
  if (setting === "blur" && own.camera) changeBlur(blur()).catch(recheckBlur);
  if (setting === "streamQuality" && own.screen) changeStreamQuality({}).catch((error: unknown) => setNotice(reasonOf(error)));
}

watchOtherTabs(() => "voice.", followOtherTab);

createRoot(() => {
  createEffect(on(popped, want, { defer: true }));
  createEffect(on(camera, () => void switchCamera(), { defer: true }));
  createEffect(on(() => own.screen, (screen) => screen && followStreamInput(screen)));
  // Nothing that was shown or watched in one room continues in another.
  createEffect(
    on(() => own.channelId, () => {
      hide();
      watchNothing();
    }, { defer: true }),
  );
  createEffect(() => {
    if (!(own.camera || own.screen) || !isForbidden()) return;
    setNotice(text.restricted.video);
    for (const what of ["camera", "screen"] as const) if (own[what]) void show(what, null);
  });
  // The audience of a stage shows nothing.
  createEffect(
    on(silenced, (silent) => {
      const channel = myChannel();
      if (!silent || !channel || !isStage(channel)) return;
      if (own.camera) void setCameraOn(false);
      if (own.screen) void setScreenOn(false);
    }),
  );
});

// Cameras and screens: sharing your own, and watching those of others.
import { createEffect, createRoot, on } from "solid-js";
import { screenConstraints, type StreamQuality } from "../../core/voice/quality.ts";
import { reasonOf } from "../../core/api/refusal.ts";
import { voice as text } from "../../i18n/voice.ts";
import { may } from "../../store/guilds/channels.ts";
import { isStage, myChannel, own, ownIs, silenced } from "../../store/voice/voice.ts";
import { camera, setStreamQuality, streamQuality } from "../../store/voice/voiceDevice.ts";
import { popped, setNotice, setPopped, setWatched, watched, watchNothing } from "../../store/voice/voiceRoom.ts";
import type { Shows } from "../../voice/talk.ts";
import { currentTalk, sendFlags } from "./voiceTalk.ts";

const loadDevices = () => import("../../voice/devices.ts");
/** The size of each video on the page in pixels, by SSRC. */
const onPage: Record<"room" | "floating", Record<string, number>> = { room: {}, floating: {} };

function isForbidden(): boolean {
  const channel = myChannel();
  return Boolean(channel?.guild_id && !may(channel, "STREAM"));
}

/** Turn the camera on or off. Throws `NoDevice`. */
export async function setCameraOn(on: boolean): Promise<void> {
  const { channelId } = own;
  await show("camera", on ? await (await loadDevices()).openCamera(camera()) : null, channelId);
}

/** Share the screen, window or tab that the person chooses, or stop sharing. Throws `NoDevice`. */
export async function setScreenOn(on: boolean): Promise<void> {
  const { channelId } = own;
  const media = on ? await (await loadDevices()).openScreen(streamQuality(), setNotice) : null;
  if (media || !on) await show("screen", media, channelId);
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

/** Replace a running camera with the chosen one. */
async function switchCamera(): Promise<void> {
  const previous = own.camera;
  const deviceId = camera();
  if (!previous) return;
  // Phones open only one camera at a time.
  stop(previous);
  const media = await (await loadDevices()).openCamera(deviceId).catch((error: unknown) => {
    setNotice(reasonOf(error));
    return null;
  });
  if (own.camera === previous && camera() === deviceId) await show("camera", media);
  else stop(media);
}

/** Show video, or stop. It outlives a lost connection, and the next one shows it again. */
async function show(what: keyof Shows, media: MediaStream | null, channelId = own.channelId): Promise<void> {
  // The user may have changed channels, or been moved, while the browser asked for permission.
  if (["none", "failed"].includes(own.phase) || channelId !== own.channelId) return stop(media);
  stop(own[what]);
  ownIs({ [what]: media });
  const track = media?.getVideoTracks()[0];
  if (track) {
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

createRoot(() => {
  createEffect(on(popped, want, { defer: true }));
  createEffect(on(camera, () => void switchCamera(), { defer: true }));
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

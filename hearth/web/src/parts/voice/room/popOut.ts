// Video in a separate window above all others (picture in picture).
import { createEffect, createRoot, onCleanup } from "solid-js";
import { MISSED_MS, popped, room, setPopped } from "../../../store/voice/voiceRoom.ts";
import type { Tile } from "./tiles.ts";

let video: HTMLVideoElement | null = null;
/** Closes the window if the person does not come back. */
let waiting: ReturnType<typeof setTimeout> | undefined;

/** Return whether the browser has such windows for pages. */
export const canPopOut = (): boolean => document.pictureInPictureEnabled === true;

/** Load a video for `popOut` ahead of the click: Safari opens the window only within the user gesture. */
export function preloadVideo(media: MediaStream): HTMLVideoElement {
  const made = document.createElement("video");
  made.muted = made.playsInline = true;
  made.srcObject = media;
  made.onloadedmetadata = () => made.pause();
  void made.play().catch(() => {});
  onCleanup(() => {
    if (video !== made) made.srcObject = null;
  });
  return made;
}

/** Open somebody's preloaded video in the window. Throws if the browser refuses. */
export async function popOut({ userId, ssrc, kind }: Tile, made: HTMLVideoElement): Promise<void> {
  if (ssrc === undefined || kind === "face") return;
  made.onloadedmetadata = null;
  void made.play().catch(() => {});
  // The browser refuses video whose size is not known yet.
  if (made.readyState === made.HAVE_NOTHING) await new Promise((known) => (made.onloadedmetadata = known));
  const view = await made.requestPictureInPicture();
  const pixels = () => Math.round(view.width * view.height * devicePixelRatio ** 2);
  made.addEventListener("leavepictureinpicture", () => {
    made.srcObject = null;
    if (video !== made) return;
    video = null;
    setPopped(null);
  });
  view.onresize = () => video === made && setPopped((at) => at && { ...at, pixels: pixels() });
  video = made;
  setPopped({ userId, type: kind, ssrc, pixels: pixels() });
}

createRoot(() =>
  createEffect(() => {
    const now = popped();
    clearTimeout(waiting);
    if (!video) return;
    if (!now) return void document.exitPictureInPicture().catch(() => {});
    const media = now.ssrc === null ? undefined : room.pictures[now.ssrc];
    // The last picture stays until the video returns, perhaps by another connection.
    if (!media) waiting = setTimeout(() => setPopped(null), MISSED_MS);
    else if (video.srcObject !== media) {
      video.srcObject = media;
      void video.play().catch(() => {});
    }
  }),
);

// A still frame of a video, which the browser decodes because the server can't. Only the start of the file is loaded.
import { createSignal, type JSX, onCleanup, onMount, Show } from "solid-js";
import { onReconnect } from "../media/onReconnect.ts";

const SIDE_PX = 256;
/** Many clips fade in from black. */
const FRAME_AT_S = 0.5;
const TIMEOUT_MS = 15_000;

/** Frames load one after the other, because each video holds one of the page's six connections. */
let queue: Promise<unknown> = Promise.resolve();

/** Draw a frame's middle square. Return the video's duration in seconds, or nothing if it has no frame to show. */
async function drawFrame(url: string, canvas: HTMLCanvasElement, signal: AbortSignal): Promise<number | undefined> {
  const video = Object.assign(document.createElement("video"), { muted: true, playsInline: true, preload: "metadata" });
  const { promise: hasFrame, resolve } = Promise.withResolvers<boolean>();
  const timer = setTimeout(resolve, TIMEOUT_MS, false);
  signal.onabort = () => resolve(false);
  video.onerror = () => resolve(false);
  video.onloadedmetadata = () => (video.currentTime = Math.min(FRAME_AT_S, video.duration / 2));
  video.onseeked = () => resolve(video.videoWidth > 0);
  video.src = url;
  try {
    if (!(await hasFrame)) return undefined;
    const side = Math.min(video.videoWidth, video.videoHeight);
    const left = (video.videoWidth - side) / 2;
    const top = (video.videoHeight - side) / 2;
    canvas.getContext("2d")?.drawImage(video, left, top, side, side, 0, 0, SIDE_PX, SIDE_PX);
    return video.duration;
  } finally {
    clearTimeout(timer);
    // This ends the download, and frees the decoder.
    video.removeAttribute("src");
    video.load();
  }
}

/** `children` show until there is a frame. */
export function VideoFrame(props: { url: string; onDuration: (seconds: number) => void; children: JSX.Element }): JSX.Element {
  const [hasFrame, setHasFrame] = createSignal(false);
  const removal = new AbortController();
  let isInView = false;
  let canvas!: HTMLCanvasElement;

  async function load(): Promise<void> {
    if (!isInView || removal.signal.aborted || hasFrame()) return;
    const seconds = await drawFrame(props.url, canvas, removal.signal).catch(() => undefined);
    if (seconds === undefined) return;
    setHasFrame(true);
    if (Number.isFinite(seconds)) props.onDuration(seconds);
  }
  const enqueue = () => void (queue = queue.then(load));
  const observer = new IntersectionObserver((entries) => {
    isInView = Boolean(entries.at(-1)?.isIntersecting);
    enqueue();
  });
  onMount(() => observer.observe(canvas));
  onReconnect(enqueue);
  onCleanup(() => {
    observer.disconnect();
    removal.abort();
  });
  return (
    <>
      <canvas ref={canvas} width={SIDE_PX} height={SIDE_PX} />
      <Show when={!hasFrame()}>{props.children}</Show>
    </>
  );
}

// A silent video that stands for a GIF. It loads and plays only once it is on screen.
import { createEffect, createSignal, type JSX, onCleanup, onMount, splitProps } from "solid-js";
import { useShown } from "../../../ui/keepAlive.tsx";

export function LoopingVideo(props: JSX.VideoHTMLAttributes<HTMLVideoElement> & { paused: boolean }): JSX.Element {
  const [own, attributes] = splitProps(props, ["paused", "src"]);
  const [visible, setVisible] = createSignal(false);
  const isShown = useShown();
  let video!: HTMLVideoElement;

  const observer = new IntersectionObserver((entries) => setVisible(entries.at(-1)?.isIntersecting ?? false));
  onMount(() => observer.observe(video));
  onCleanup(() => observer.disconnect());

  createEffect(() => {
    video.muted = true;
    if (own.paused || !visible() || !isShown() || !own.src) return video.pause();
    video.play().catch((error: DOMException) => {
      // Phones refuse autoplay in low power mode.
      video.controls = error.name === "NotAllowedError" && !video.closest("button");
    });
  });
  return <video ref={video} preload={visible() ? "metadata" : "none"} src={own.src} {...attributes} loop playsinline />;
}

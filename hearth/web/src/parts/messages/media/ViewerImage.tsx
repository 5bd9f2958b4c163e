// The image in the viewer: a copy that fits the screen, and all pixels after zooming in.
import { createMemo, createSignal, type JSX, Show } from "solid-js";
import { isAnimated, isWebImage, previewUrl } from "../../../core/messages/media/preview.ts";
import { media } from "../../../i18n/media.ts";
import styles from "./Viewer.module.css";
import type { Picture } from "./viewer.ts";

export function ViewerImage(props: { picture: Picture; zoomed: boolean }): JSX.Element {
  const { picture } = props;
  const [state, setState] = createSignal<"loading" | "loaded" | "failed">("loading");
  const wasZoomed = createMemo<boolean>((previous) => previous || props.zoomed, false);
  const src = () => {
    if ((wasZoomed() || isAnimated(picture)) && isWebImage(picture.content_type)) return picture.url;
    if (wasZoomed()) return previewUrl({ url: picture.url }, { width: 4096, height: 4096 }, { fullQuality: true });
    return previewUrl(picture, { width: innerWidth, height: innerHeight }, { fullQuality: true });
  };
  return (
    <>
      <img
        src={src()}
        alt={picture.description || picture.name}
        width={picture.width}
        height={picture.height}
        draggable={false}
        style={{
          "--width": `${picture.width ?? 0}px`,
          "--aspect": (picture.width ?? 1) / (picture.height ?? 1),
          "--pixel-ratio": devicePixelRatio,
          "background-image": picture.thumbnail && state() !== "loaded" ? `url("${picture.thumbnail}")` : undefined,
        }}
        onLoad={() => setState("loaded")}
        onError={() => setState("failed")}
      />
      <Show when={state() === "failed"}>
        <p class={styles.error} role="alert">
          {media.loadFailed}
        </p>
      </Show>
    </>
  );
}

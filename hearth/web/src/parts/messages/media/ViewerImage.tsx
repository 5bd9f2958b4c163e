// The image in the viewer: a copy that fits the screen, and all pixels after zooming in.
import { createMemo, createSignal, type JSX, Show } from "solid-js";
import { fileStatus } from "../../../actions/messages/media/attachments.ts";
import { isAnimated, isWebImage, previewUrl } from "../../../core/messages/media/preview.ts";
import { media } from "../../../i18n/media.ts";
import styles from "./Viewer.module.css";
import type { Picture } from "./viewer.ts";

export function ViewerImage(props: { picture: Picture; zoomed: boolean }): JSX.Element {
  const { picture } = props;
  const [state, setState] = createSignal<"loading" | "loaded" | "loadFailed" | "gone">("loading");
  const failure = () => (state() === "gone" ? media.gone : state() === "loadFailed" && media.loadFailed);
  const wasZoomed = createMemo<boolean>((previous) => previous || props.zoomed, false);
  const src = () => {
    if ((wasZoomed() || isAnimated(picture)) && isWebImage(picture.content_type)) return picture.url;
    if (wasZoomed()) return previewUrl({ url: picture.url }, { width: 4096, height: 4096 }, { fullQuality: true });
    return previewUrl(picture, { width: innerWidth, height: innerHeight }, { fullQuality: true });
  };
  async function explainFailure(): Promise<void> {
    setState("loadFailed");
    // Retention removes files without an event.
    if ((await fileStatus(picture.url)) === "gone") setState("gone");
  }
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
        onError={() => void explainFailure()}
      />
      <Show when={failure()}>
        <p class={styles.error} role="alert">
          {failure()}
        </p>
      </Show>
    </>
  );
}

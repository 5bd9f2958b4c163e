// The image in the viewer: a copy that fits the screen, and all pixels after zooming in.
import { createEffect, createSignal, type JSX, Show } from "solid-js";
import { fileStatus } from "../../../actions/messages/media/attachments.ts";
import { isAnimated, isWebImage, previewUrl, type Size } from "../../../core/messages/media/preview.ts";
import { media } from "../../../i18n/media.ts";
import type { Picture } from "../media/viewer.ts";
import styles from "./Viewer.module.css";

const MAX_CONVERTED_SIZE = { width: 4096, height: 4096 };

function fullUrl(picture: Picture): string {
  if (isWebImage(picture.content_type)) return picture.url;
  return previewUrl({ url: picture.url }, MAX_CONVERTED_SIZE, { fullQuality: true });
}

function fittedUrl(picture: Picture): string {
  if (isAnimated(picture) && isWebImage(picture.content_type)) return picture.url;
  return previewUrl(picture, { width: innerWidth, height: innerHeight }, { fullQuality: true });
}

export function ViewerImage(props: { picture: Picture; isZoomed: boolean; onMeasure: (size: Size) => void }): JSX.Element {
  const { picture } = props;
  const [state, setState] = createSignal<"loading" | "loaded" | "loadFailed" | "gone">("loading");
  const [src, setSrc] = createSignal(fittedUrl(picture));
  const failure = () => (state() === "gone" ? media.gone : state() === "loadFailed" && media.loadFailed);
  createEffect(() => {
    if (!props.isZoomed || src() === fullUrl(picture)) return;
    // The smaller copy stays until the full one has arrived, and also if that fails.
    const full = new Image();
    full.onload = () => setSrc(fullUrl(picture));
    full.src = fullUrl(picture);
  });
  function onLoad({ currentTarget: image }: { currentTarget: HTMLImageElement }): void {
    setState("loaded");
    if (!picture.width || !picture.height) props.onMeasure({ width: image.naturalWidth, height: image.naturalHeight });
  }
  async function explainFailure(): Promise<void> {
    setState("loadFailed");
    // Retention removes files without an event.
    if ((await fileStatus(picture.url)) === "gone") setState("gone");
  }
  return (
    <>
      <img
        class="pswp__img"
        src={src()}
        alt={props.picture.description || picture.name}
        draggable={false}
        style={{ "background-image": picture.thumbnail && state() !== "loaded" ? `url("${picture.thumbnail}")` : undefined }}
        onLoad={onLoad}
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

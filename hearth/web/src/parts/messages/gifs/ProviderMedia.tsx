// Loads a GIF from the provider, if the user has agreed. No other component may do that.
import { createEffect, createSignal, type JSX, Match, onCleanup, Switch } from "solid-js";
import { resolveMedia } from "../../../actions/messages/gifs/direct.ts";
import { isVideoUrl } from "../../../core/messages/gifs/providerLinks.ts";
import type { Size } from "../../../core/messages/media/preview.ts";
import { allowedProvider } from "../../../store/messages/gifs/consent.ts";
import { LoopingVideo } from "./LoopingVideo.tsx";
import styles from "./Provider.module.css";

interface Props {
  url: string;
  alt: string;
  paused: boolean;
  onError: () => void;
  onLoad?: (src: string, size: Size) => void;
}

export function ProviderMedia(props: Props): JSX.Element {
  const [src, setSrc] = createSignal("");
  const [loaded, setLoaded] = createSignal<HTMLImageElement>();

  createEffect(() => {
    const provider = allowedProvider();
    let isCurrent = true;
    onCleanup(() => (isCurrent = false));
    if (!provider) setSrc("");
    else resolveMedia(provider, props.url).then((url) => isCurrent && setSrc(url), props.onError);
  });

  function onImageLoad(image: HTMLImageElement): void {
    setLoaded(image);
    props.onLoad?.(src(), { width: image.naturalWidth, height: image.naturalHeight });
  }

  return (
    <span class={styles.media} data-paused={props.paused || undefined}>
      <Switch>
        <Match when={isVideoUrl(src())}>
          <LoopingVideo
            src={src()}
            aria-label={props.alt}
            paused={props.paused}
            onError={() => props.onError()}
            onLoadedMetadata={({ currentTarget: video }) =>
              props.onLoad?.(src(), { width: video.videoWidth, height: video.videoHeight })
            }
          />
        </Match>
        <Match when={src()}>
          <img
            loading="lazy"
            src={src()}
            alt={props.alt}
            onError={() => props.onError()}
            onLoad={(event) => onImageLoad(event.currentTarget)}
          />
          {props.paused && firstFrame(loaded())}
        </Match>
      </Switch>
    </span>
  );
}

/** An image cannot be paused, and the server has no still copy. */
function firstFrame(image: HTMLImageElement | undefined): HTMLCanvasElement | undefined {
  if (!image?.naturalWidth) return undefined;
  const canvas = document.createElement("canvas");
  [canvas.width, canvas.height] = [image.naturalWidth, image.naturalHeight];
  canvas.getContext("2d")?.drawImage(image, 0, 0);
  return canvas;
}

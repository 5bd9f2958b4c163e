// One square of the media grid. A spoiler downloads nothing.
import { createSignal, type JSX, Match, Switch } from "solid-js";
import { previewUrl } from "../../../core/messages/media/preview.ts";
import { countdown } from "../../../core/time/duration.ts";
import { files } from "../../../i18n/files.ts";
import { blurred } from "../../../ui/blurred.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { createImageFailure } from "../../../ui/loading/images.ts";
import type { Picture } from "../media/viewer.ts";
import styles from "./Gallery.module.css";
import { VideoFrame } from "./VideoFrame.tsx";

const TILE_SIZE = { width: 120, height: 120 };
/** A photo then gets the 256-pixel copy on every screen. The next size has four times the pixels. */
const PIXEL_RATIO = 1.25;

export function GalleryTile(props: { picture: Picture; onOpen: () => void }): JSX.Element {
  const [isRevealed, setRevealed] = createSignal(false);
  const [isLoaded, setLoaded] = createSignal(false);
  const [decodedSeconds, setDecodedSeconds] = createSignal<number>();
  const duration = () => {
    // The server reads the duration from the file's header, even if the browser can't decode the video.
    const seconds = decodedSeconds() ?? props.picture.video?.duration_secs;
    return seconds === undefined || isHidden() ? "" : countdown(Math.round(seconds));
  };
  const [failedUrl, setFailedUrl] = createImageFailure<string>();
  const isHidden = () => props.picture.isSpoiler && !isRevealed();
  const url = () => previewUrl(props.picture, TILE_SIZE, { cover: true, still: true, pixelRatio: PIXEL_RATIO });
  const placeholder = () => (isLoaded() ? undefined : blurred(props.picture.placeholder));
  const label = () => {
    const { name, description } = props.picture;
    return isHidden() ? files.spoiler({ name }) : files.open({ name: description || name });
  };
  return (
    <li>
      <button
        type="button"
        class={styles.tile}
        aria-label={duration() ? `${label()}, ${duration()}` : label()}
        onClick={() => (isHidden() ? setRevealed(true) : props.onOpen())}
      >
        <Switch>
          <Match when={isHidden()}>
            <Icon name="eye" />
            <span class="cut">{label()}</span>
          </Match>
          <Match when={props.picture.video}>
            <VideoFrame url={props.picture.url} onDuration={setDecodedSeconds}>
              <Icon name="camera" />
              <bdi class="cut">{props.picture.name}</bdi>
            </VideoFrame>
            <span class={styles.duration}>
              <Icon name="play" size={12} /> {duration()}
            </span>
          </Match>
          <Match when={failedUrl() === url()}>
            <Icon name="warning" />
            <bdi class="cut">{props.picture.name}</bdi>
          </Match>
          <Match when={true}>
            <img
              loading="lazy"
              decoding="async"
              src={url()}
              alt=""
              style={{ "background-image": placeholder() && `url(${placeholder()})` }}
              onLoad={() => setLoaded(true)}
              onError={() => setFailedUrl(url())}
            />
          </Match>
        </Switch>
      </button>
    </li>
  );
}

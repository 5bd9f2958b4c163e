// The images of a message. Each has its final size before it loads, so the timeline never jumps.
import { createSignal, For, type JSX, Show, Suspense } from "solid-js";
import { hereUrl } from "../../../core/api/cdn.ts";
import { fileName } from "../../../core/messages/media/files.ts";
import { attachmentGif } from "../../../core/messages/gifs/gif.ts";
import { rowLength, tileSize, tileUrl } from "../../../core/messages/media/layout.ts";
import type { Size } from "../../../core/messages/media/preview.ts";
import type { Attachment, Id } from "../../../core/api/types.ts";
import { files as text } from "../../../i18n/files.ts";
import { media } from "../../../i18n/media.ts";
import { session } from "../../../store/users/session.ts";
import { blurred } from "../../../ui/blurred.ts";
import styles from "./Attachments.module.css";
import { GifFrame } from "../gifs/GifFrame.tsx";
import { setViewing } from "./viewer.ts";
import { onReconnect } from "./onReconnect.ts";
import { toPictures, viewInTimeline } from "./pictures.ts";
import { SealedTile } from "./sealed.ts";
import { Spoiler } from "./Spoiler.tsx";

type ImageFile = Attachment & Size;

const GRID_COLUMNS = 6;

export function ImageGrid(props: { images: ImageFile[]; messageId?: Id; hideDownload: boolean }): JSX.Element {
  const count = () => props.images.length;
  const open = (clicked: ImageFile) => {
    if (props.messageId && viewInTimeline(props.messageId, clicked.id)) return;
    setViewing({ pictures: toPictures(props.images), at: props.images.indexOf(clicked), hideDownload: props.hideDownload });
  };
  const tileStyle = (file: ImageFile, index: number): JSX.CSSProperties => {
    const { width, height } = tileSize(file, index, count());
    const aspect = `${width} / ${height}`;
    if (count() === 1) return { "aspect-ratio": aspect, width: `${width}px` };
    return { "--aspect": aspect, "--span": GRID_COLUMNS / rowLength(index, count()) };
  };
  return (
    <div class={count() === 1 ? styles.single : styles.mosaic}>
      <For each={props.images}>
        {(file, index) => (
          <div class={styles.tile} style={tileStyle(file, index())}>
            <Spoiler file={file}>
              {file.sealed ? <Suspense><SealedTile file={file} sealed={file.sealed} onOpen={() => open(file)} /></Suspense> : <GifFrame gif={attachmentGif(file)} class={styles.gif}>
                {(paused) => (
                  <Tile file={file} src={tileUrl(file, index(), count(), paused())} hideDownload={props.hideDownload} onOpen={() => open(file)} />
                )}
              </GifFrame>}
            </Spoiler>
          </div>
        )}
      </For>
    </div>
  );
}

function Tile(props: { file: ImageFile; src: string; hideDownload: boolean; onOpen: () => void }): JSX.Element {
  const [state, setState] = createSignal<"loading" | "loaded" | "failed">("loading");
  const label = () => props.file.description || fileName(props.file);
  const placeholder = () => (state() === "loading" ? blurred(props.file.placeholder) : undefined);
  return (
    <Show when={state() !== "failed"} fallback={<RetryButton onRetry={() => setState("loading")} />}>
      <a
        class={styles.picture}
        href={hereUrl(props.file.url)}
        data-image={props.hideDownload ? "" : fileName(props.file)}
        aria-label={text.open({ name: label() })}
        onClick={(event) => {
          if (event.ctrlKey || event.metaKey || event.shiftKey) return;
          event.preventDefault();
          props.onOpen();
        }}
      >
        <img
          loading="lazy"
          decoding="async"
          src={props.src}
          alt={label()}
          data-tall={props.file.height > 2 * props.file.width || undefined}
          style={{ "background-image": placeholder() && `url(${placeholder()})` }}
          onLoad={() => setState("loaded")}
          onError={() => setState("failed")}
        />
      </a>
    </Show>
  );
}

function RetryButton(props: { onRetry: () => void }): JSX.Element {
  onReconnect(() => props.onRetry());
  return (
    <Show when={!session.isInterrupted}>
      <button type="button" class={styles.hidden} onClick={() => props.onRetry()}>
        {media.retryImage}
      </button>
    </Show>
  );
}

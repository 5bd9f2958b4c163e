// Shows the files of encrypted messages. Small ones load when they come into view, and large ones after a tap.
import { createEffect, createSignal, type JSX, Match, on, onCleanup, Show, Switch } from "solid-js";
import type { Attachment } from "../../core/api/types.ts";
import { type FilePart, isSmall, type OpenedFile } from "../../core/e2ee/files.ts";
import type { Size } from "../../core/messages/media/preview.ts";
import { bytes } from "../../core/time/duration.ts";
import { common } from "../../i18n/common.ts";
import { composer } from "../../i18n/composer.ts";
import { files } from "../../i18n/files.ts";
import { media } from "../../i18n/media.ts";
import { blurred } from "../../ui/blurred.ts";
import { Button } from "../../ui/Button.tsx";
import { autoplaysGifs } from "../messages/gifs/autoplay.ts";
import styles from "../messages/media/Attachments.module.css";
import { FileLink } from "../messages/media/FileLink.tsx";
import { onReconnect } from "../messages/media/onReconnect.ts";
import { Player } from "../messages/media/Player.tsx";
import type { Picture } from "../messages/media/viewer.ts";
import { VoiceMessage } from "../messages/media/VoiceMessage.tsx";
import viewer from "../messages/viewer/Viewer.module.css";
import { ViewerImage } from "../messages/viewer/ViewerImage.tsx";
import { type Decrypted, useDecrypted } from "./decrypted.ts";

/** A few bytes can decode to gigabytes, so a larger image waits for a tap. */
const MAX_TILE_PIXELS = 4096 * 4096;

function loadWhenVisible(element: Element, file: Decrypted): void {
  const observer = new IntersectionObserver((entries) => entries.some((entry) => entry.isIntersecting) && void file.load(), {
    rootMargin: "200px",
  });
  observer.observe(element);
  onCleanup(() => observer.disconnect());
  onReconnect(() => file.state().error && void file.load());
}

function statusOf(file: Decrypted, size: number): string | undefined {
  const { progress, error } = file.state();
  return progress === undefined ? error : composer.files.progress({ percent: Math.round(progress * 100), size: bytes(size) });
}

function tilePart({ entry, stored }: OpenedFile): FilePart {
  const isPlaying = entry.type === "image/gif" && autoplaysGifs() && isSmall(entry);
  return stored.preview && !isPlaying ? "preview" : "original";
}

export function SealedTile(props: { file: Attachment & Size; sealed: OpenedFile; onOpen: () => void }): JSX.Element {
  const { file, sealed } = props;
  const part = tilePart(sealed);
  const image = useDecrypted(sealed, part);
  const [isShown, setShown] = createSignal(false);
  const label = file.description || file.filename;
  const placeholder = blurred(file.placeholder);
  const retry = (
    <button type="button" class={styles.hidden} title={image.state().error} onClick={() => void image.load()}>
      {media.retryImage}
    </button>
  );
  return (
    <Show when={!image.state().error} fallback={retry}>
      <button
        ref={(element) => (part === "preview" || isSmall(sealed.entry)) && loadWhenVisible(element, image)}
        type="button"
        class={styles.picture}
        style={{
          background: !isShown() ? `${placeholder ? `url(${placeholder}) center / cover` : ""} var(--pressed)` : undefined,
        }}
        data-image={file.filename}
        data-sealed={file.id}
        aria-label={files.open({ name: label })}
        onClick={() => props.onOpen()}
      >
        <img
          src={image.state().url}
          alt={label}
          data-tall={file.height > 2 * file.width || undefined}
          style={{ visibility: isShown() ? undefined : "hidden" }}
          onLoad={({ currentTarget }) => setShown(currentTarget.naturalWidth * currentTarget.naturalHeight <= MAX_TILE_PIXELS)}
        />
      </button>
    </Show>
  );
}

/** A file that isn't an image. Audio and video get their player once they are decrypted. */
export function SealedFile(props: { file: Attachment; sealed: OpenedFile; hideName?: boolean }): JSX.Element {
  const { file, sealed } = props;
  const content = useDecrypted(sealed, "original");
  const isPlayable = /^(audio|video)\//.test(sealed.entry.type);
  const link = () => <FileLink file={file} note={statusOf(content, file.size)} />;
  let container!: HTMLDivElement;
  async function play(): Promise<void> {
    await content.load();
    await container.querySelector<HTMLMediaElement>("audio, video")?.play();
  }
  return (
    <div ref={container} class={styles.sealed}>
      <Switch>
        <Match when={!isPlayable}>{link()}</Match>
        <Match when={!content.state().url}>
          <figure class={styles.player} ref={(element) => isSmall(sealed.entry) && loadWhenVisible(element, content)}>
            <Show when={!isSmall(sealed.entry) || content.state().error}>
              <Button icon="play" busy={content.state().progress !== undefined} onClick={() => void play().catch(() => {})}>
                {content.state().error ? common.tryAgain : files.voice.play}
              </Button>
            </Show>
            <figcaption>{link()}</figcaption>
          </figure>
        </Match>
        <Match when={sealed.entry.type.startsWith("audio/") && file.waveform}>
          <VoiceMessage
            url={content.state().url ?? ""}
            seconds={file.duration_secs ?? 0}
            waveform={file.waveform ?? ""}
            file={file}
          />
        </Match>
        <Match when={true}>
          <Player file={{ ...file, url: content.state().url ?? "" }} hideDownload={false} hideName={props.hideName} />
        </Match>
      </Switch>
    </div>
  );
}

/** An image in the viewer. Its tile's copy shows until the original is there. */
export function SealedSlide(props: { picture: Picture; sealed: OpenedFile; isCurrent: boolean }): JSX.Element {
  const { picture, sealed } = props;
  const original = useDecrypted(sealed, "original");
  const preview = useDecrypted(sealed, "preview");
  createEffect(
    on(
      () => props.isCurrent,
      (isCurrent) => isCurrent && [preview, original].forEach((file) => void file.load()),
    ),
  );
  return (
    <>
      <Show when={original.state().url ?? (props.isCurrent && preview.state().url)} keyed>
        {(url) => (
          <ViewerImage picture={{ ...picture, url, thumbnail: preview.state().url }} isZoomed={false} onMeasure={() => {}} />
        )}
      </Show>
      <Show when={statusOf(original, sealed.entry.size)}>
        <p class={viewer.error} role="status">
          {statusOf(original, sealed.entry.size)}
          <Show when={original.state().error}>
            <Button onClick={() => void original.load()}>{common.tryAgain}</Button>
          </Show>
        </p>
      </Show>
    </>
  );
}

// Plays a video or a sound, or says why it cannot. Only trying tells: `canPlayType` denies MOV files that play.
import { createSignal, type JSX, Show } from "solid-js";
import { type FileStatus, fileStatus } from "../../../actions/messages/media/attachments.ts";
import { hereUrl } from "../../../core/api/cdn.ts";
import { fileName, fit } from "../../../core/messages/media/files.ts";
import { MAX_SIZE } from "../../../core/messages/media/layout.ts";
import type { Attachment } from "../../../core/api/types.ts";
import { common } from "../../../i18n/common.ts";
import { files as text } from "../../../i18n/files.ts";
import { media } from "../../../i18n/media.ts";
import { Button } from "../../../ui/Button.tsx";
import { createSlot } from "../playback/slot.ts";
import styles from "./Attachments.module.css";
import { FileLink } from "./FileLink.tsx";
import { onReconnect } from "./onReconnect.ts";
import { storedUrl } from "./sealed.ts";

/** The browser's controls need this much room. */
const MIN_WIDTH = 260;

type MediaEvent<Element> = { currentTarget: Element };

/** With `hideName`, a video that plays has no caption. */
export function Player(props: { file: Attachment; hideDownload: boolean; hideName?: boolean }): JSX.Element {
  /** The file's status after an error. If it is "ok", the browser lacks the codec. */
  const [failure, setFailure] = createSignal<FileStatus>();
  const [blank, setBlank] = createSignal(false);
  const url = () => hereUrl(props.file.url);
  const label = () => props.file.description || fileName(props.file);
  const isVideo = () => props.file.content_type?.startsWith("video/");
  const size = () => fit(props.file.width || 1280, props.file.height || 720, MAX_SIZE);
  const note = () => {
    const status = failure();
    if (status) return status === "ok" ? text.noPlay : media[status];
    return blank() ? media.audioOnly : undefined;
  };
  const width = () => (isVideo() && !note() ? `${Math.max(MIN_WIDTH, size().width)}px` : undefined);

  // An element may report its error after its message has gone, when the props can't be read anymore.
  const onError = async ({ currentTarget: { error, src } }: MediaEvent<HTMLMediaElement>) => {
    // Browsers also report a request that fails at the start as an unsupported format.
    setFailure(error?.code === MediaError.MEDIA_ERR_NETWORK ? "loadFailed" : await fileStatus(src));
  };
  // Without a decoder for HEVC, browsers play the sound and report no error.
  const checkPicture = (event: MediaEvent<HTMLVideoElement>) => setBlank(event.currentTarget.videoWidth === 0);
  onReconnect(() => failure() === "loadFailed" && setFailure(undefined));

  function Media(): JSX.Element {
    // A new address would interrupt the playback.
    const src = url();
    const own = isVideo() ? (
      <video
        // With a start time, iOS shows the first frame instead of a black box.
        src={`${src}#t=0.001`}
        controls
        controlslist={props.hideDownload ? "nodownload" : undefined}
        playsinline
        preload="metadata"
        aria-label={label()}
        data-blank={blank() || undefined}
        width={size().width}
        height={size().height}
        onLoadedMetadata={checkPicture}
        onLoadedData={checkPicture}
        onError={onError}
      />
    ) : (
      <audio src={src} controls preload="metadata" aria-label={label()} onError={onError} />
    );
    return createSlot({ url: storedUrl(props.file), title: label(), own: own as HTMLMediaElement }).container;
  }

  return (
    <figure class={styles.player} style={{ width: width() }}>
      <Show when={!failure()}>
        <Media />
      </Show>
      <Show when={failure() === "loadFailed"}>
        <Button onClick={() => setFailure(undefined)}>{common.tryAgain}</Button>
      </Show>
      <Show when={note() || !isVideo() || !(props.hideDownload || props.hideName)}>
        <figcaption>
          <FileLink file={props.file} note={note()} />
        </figcaption>
      </Show>
    </figure>
  );
}

// The files of a message: images in a grid, players for video and audio, and a link or preview for other files.
import { createComputed, createSignal, ErrorBoundary, For, type JSX, Match, onMount, Show, Suspense, Switch } from "solid-js";
import { lazy } from "../../../ui/loading/lazy.ts";
import { isExpired, renewUrls } from "../../../actions/messages/media/attachments.ts";
import { hereUrl } from "../../../core/api/cdn.ts";
import { isPicture } from "../../../core/messages/media/files.ts";
import type { Attachment, Id } from "../../../core/api/types.ts";
import { sourceOf } from "../playback/playback.ts";
import styles from "./Attachments.module.css";
import { FileLink } from "./FileLink.tsx";
import { ImageGrid } from "./ImageGrid.tsx";
import { hidesDownloads, isTypeScript } from "./pictures.ts";
import { Player } from "./Player.tsx";
import { SealedFile } from "./sealed.ts";
import { Spoiler } from "./Spoiler.tsx";

const VoiceMessage = lazy(() => import("./VoiceMessage.tsx").then((loaded) => ({ default: loaded.VoiceMessage })));
const FilePreview = lazy(() => import("./FilePreview.tsx"));

/** With the `messageId` of a timeline's message, the viewer moves on to the other messages. */
export function Attachments(props: { list: Attachment[] | undefined; channelId?: Id; messageId?: Id }): JSX.Element {
  return (
    <Show when={props.list?.length}>
      <Files list={props.list ?? []} messageId={props.messageId} hideDownload={hidesDownloads(props.channelId)} />
    </Show>
  );
}

function identityOf(file: Attachment): string {
  return JSON.stringify([file.id, sourceOf(file.url), file.url.includes("?"), file.filename, file.flags, file.description, file.sealed?.entry]);
}

function Files(props: { list: Attachment[]; messageId?: Id; hideDownload: boolean }): JSX.Element {
  const [files, setFiles] = createSignal<Attachment[]>([]);
  // An edit brings the same files as new objects, with new signatures. Drawing them again would hide revealed spoilers.
  const isReusable = (old: Attachment, file: Attachment) => !isExpired(old) && identityOf(old) === identityOf(file);
  createComputed(() => setFiles((shown) => props.list.map((file) => shown.find((old) => isReusable(old, file)) ?? file)));
  // URLs last for a day, and a page can stay open for longer.
  let renewing = false;
  const renew = async () => {
    const stale = files();
    if (renewing || !stale.some(isExpired)) return;
    renewing = true;
    const renewed = await renewUrls(stale);
    if (files() === stale) setFiles(renewed);
    renewing = false;
  };
  onMount(renew);
  return (
    <div class={styles.files} onPointerEnter={renew} onFocusIn={renew} on:error={{ capture: true, handleEvent: renew }}>
      <Show when={files().some(isPicture)}>
        <ImageGrid images={files().filter(isPicture)} messageId={props.messageId} hideDownload={props.hideDownload} />
      </Show>
      <For each={files().filter((file) => !isPicture(file))}>
        {(file) => (
          <Spoiler file={file}>
            <OtherFile file={file} hideDownload={props.hideDownload} />
          </Spoiler>
        )}
      </For>
    </div>
  );
}

function OtherFile(props: { file: Attachment; hideDownload: boolean }): JSX.Element {
  const kind = () => (isTypeScript(props.file) ? "text" : props.file.content_type?.split("/")[0]);
  return (
    <Switch>
      <Match when={props.file.sealed} keyed>
        {(sealed) => (
          <Suspense fallback={<FileLink file={props.file} />}>
            <SealedFile file={props.file} sealed={sealed} />
          </Suspense>
        )}
      </Match>
      <Match when={kind() === "audio" && props.file.waveform}>
        {(waveform) => (
          <Suspense fallback={<div class={styles.awaited} />}>
            <VoiceMessage url={hereUrl(props.file.url)} seconds={props.file.duration_secs ?? 0} waveform={waveform()} file={props.file} />
          </Suspense>
        )}
      </Match>
      <Match when={kind() === "audio" || kind() === "video"}>
        <Player {...props} />
      </Match>
      <Match when={true}>
        <ErrorBoundary fallback={<FileLink file={props.file} />}>
          <Suspense fallback={<FileLink file={props.file} />}>
            <FilePreview {...props} />
          </Suspense>
        </ErrorBoundary>
      </Match>
    </Switch>
  );
}

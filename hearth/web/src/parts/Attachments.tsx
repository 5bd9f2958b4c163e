// The files of a message: pictures in a grid, players for video and audio, and a link for each other file.
import { createSignal, For, type JSX, lazy, Match, Show, Suspense, Switch } from "solid-js";
import { hereUrl, saveUrl } from "../core/cdn.ts";
import { bytes } from "../core/duration.ts";
import { fileName, fit, isPicture, isSpoiler } from "../core/files.ts";
import { ChannelFlag } from "../core/threads.ts";
import type { Attachment, Id } from "../core/types.ts";
import { files as words } from "../i18n/files.ts";
import { channels } from "../store/channels.ts";
import { blurred } from "../ui/blurred.ts";
import { Icon } from "../ui/Icon.tsx";
import styles from "./Attachments.module.css";
import { setViewing } from "./viewer.ts";

const VoiceMessage = lazy(() => import("./VoiceMessage.tsx").then((loaded) => ({ default: loaded.VoiceMessage })));

/** Largest size of a picture that stands alone, in CSS pixels. */
const ALONE = { width: 420, height: 320 };

type Shown = Attachment & { width: number; height: number };

export function Attachments(props: { list: Attachment[] | undefined; channelId?: Id }): JSX.Element {
  const hideDownload = () => Boolean((channels[channels[props.channelId ?? ""]?.parent_id ?? ""]?.flags ?? 0) & ChannelFlag.HIDE_DOWNLOADS);
  const pictures = () => (props.list ?? []).filter(isPicture);
  const others = () => (props.list ?? []).filter((one) => !isPicture(one));
  const open = (file: Attachment) => {
    const shown = pictures().filter((one) => !isSpoiler(one) || one.id === file.id);
    const list = shown.map((one) => ({ url: hereUrl(one.url), name: fileName(one), description: one.description, width: one.width, height: one.height }));
    setViewing({ pictures: list, at: shown.findIndex((one) => one.id === file.id), hideDownload: hideDownload() });
  };
  return (
    <Show when={props.list?.length}>
      <div class={styles.files}>
        <Show when={pictures().length}>
          <div class={styles.pictures} data-count={Math.min(pictures().length, 4)}>
            <For each={pictures()}>{(file) => <Picture file={file} alone={pictures().length === 1} onOpen={() => open(file)} />}</For>
          </div>
        </Show>
        <For each={others()}>{(file) => <Other file={file} hideDownload={hideDownload()} />}</For>
      </div>
    </Show>
  );
}

function Picture(props: { file: Shown; alone: boolean; onOpen: () => void }): JSX.Element {
  const name = () => fileName(props.file);
  const size = () => fit(props.file.width, props.file.height, ALONE);
  const [loaded, setLoaded] = createSignal(false);
  const preview = () => (loaded() ? undefined : blurred(props.file.placeholder));
  return (
    <Unhidden file={props.file}>
      <a
        class={styles.picture}
        href={hereUrl(props.file.url)}
        aria-label={words.open({ name: props.file.description || name() })}
        onClick={(event) => {
          if (event.ctrlKey || event.metaKey || event.shiftKey) return;
          event.preventDefault();
          props.onOpen();
        }}
      >
        <img
          src={hereUrl(props.file.proxy_url ?? props.file.url)}
          width={props.alone ? size().width : undefined}
          height={props.alone ? size().height : undefined}
          alt={props.file.description || name()}
          loading="lazy"
          decoding="async"
          style={{ "background-image": preview() && `url(${preview()})` }}
          onLoad={() => setLoaded(true)}
        />
      </a>
    </Unhidden>
  );
}

function Other(props: { file: Attachment; hideDownload: boolean }): JSX.Element {
  const kind = () => props.file.content_type?.split("/")[0];
  const url = () => hereUrl(props.file.url);
  const [broken, setBroken] = createSignal(false);
  const playable = () => {
    const type = props.file.content_type ?? "";
    const player = kind() === "video" || kind() === "audio" ? document.createElement(kind() as "video") : null;
    return !broken() && player !== null && player.canPlayType(type) !== "";
  };
  return (
    <Unhidden file={props.file}>
      <Switch fallback={<FileLink file={props.file} unplayable={kind() === "video" || kind() === "audio"} />}>
        <Match when={kind() === "audio" && props.file.waveform}>
          {(waveform) => (
            <Suspense fallback={<div class={styles.awaited} />}>
              <VoiceMessage url={url()} seconds={props.file.duration_secs ?? 0} waveform={waveform()} />
            </Suspense>
          )}
        </Match>
        <Match when={playable() && kind()}>
          {(now) => (
            <figure class={styles.player}>
              <Show
                when={now() === "video"}
                fallback={<audio src={url()} controls preload="metadata" onError={() => setBroken(true)} />}
              >
                <video
                  src={url()}
                  controls
                  controlslist={props.hideDownload ? "nodownload" : undefined}
                  playsinline
                  preload="metadata"
                  aria-label={props.file.description || fileName(props.file)}
                  width={props.file.width ?? undefined}
                  height={props.file.height ?? undefined}
                  onError={() => setBroken(true)}
                />
              </Show>
              <Show when={now() !== "video" || !props.hideDownload}>
                <figcaption>
                  <FileLink file={props.file} />
                </figcaption>
              </Show>
            </figure>
          )}
        </Match>
      </Switch>
    </Unhidden>
  );
}

/** A file's name, its size and its download. */
function FileLink(props: { file: Attachment; unplayable?: boolean }): JSX.Element {
  const name = () => fileName(props.file);
  return (
    <a class={styles.file} href={saveUrl(props.file.url)} download={name()}>
      <Icon name="clip" />
      <span class="unseen">{words.download}</span>
      <span class={styles.name}>
        <bdi class="cut">{name()}</bdi>
        <span class="soft small">
          {Number.isNaN(props.file.size) ? "" : bytes(props.file.size)}
          <Show when={props.unplayable}> · {words.noPlay}</Show>
        </span>
      </span>
      <Icon name="download" size={18} />
    </a>
  );
}

/** A file, or a button that shows it if its sender marked it as a spoiler. */
function Unhidden(props: { file: Attachment; children: JSX.Element }): JSX.Element {
  const [shown, setShown] = createSignal(false);
  return (
    <Show
      when={!isSpoiler(props.file) || shown()}
      fallback={
        <button type="button" class={styles.hidden} onClick={() => setShown(true)}>
          <Icon name="eye" />
          <span class="cut">{words.spoiler({ name: fileName(props.file) })}</span>
          <b>{words.show}</b>
        </button>
      }
    >
      {props.children}
    </Show>
  );
}

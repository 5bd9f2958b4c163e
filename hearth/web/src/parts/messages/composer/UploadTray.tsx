// The files in the composer, each with its progress, a description, and a way to remove it.
import { createSignal, For, type JSX, Match, Show, Switch } from "solid-js";
import { cancelUpload, chooseOriginals, startUpload } from "../../../actions/messages/media/uploads.ts";
import { bytes } from "../../../core/time/duration.ts";
import type { Id } from "../../../core/api/types.ts";
import { composer } from "../../../i18n/composer.ts";
import { media } from "../../../i18n/media.ts";
import { changeUpload, type Upload, uploadsIn } from "../../../store/messages/uploads.ts";
import { originalPhotos } from "../../../store/shell/prefs.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { narrow } from "../../../ui/media.ts";
import styles from "./UploadTray.module.css";

export function UploadTray(props: { channelId: Id }): JSX.Element {
  return (
    <ul class={styles.tray} data-tray aria-label={composer.files.list}>
      <Show when={uploadsIn(props.channelId).some((one) => one.isPhoto)}>
        <li class={styles.original}>
          <label class="small">
            <input type="checkbox" checked={originalPhotos()} onChange={(event) => chooseOriginals(event.currentTarget.checked)} />
            {composer.files.original}
          </label>
        </li>
      </Show>
      <For each={uploadsIn(props.channelId)}>{(one) => <Entry one={one} />}</For>
      <Show when={uploadsIn(props.channelId).some((one) => one.sealed && !one.sealed.width)}>
        <li class={`${styles.note} small soft`}>{media.keepsMetadata}</li>
      </Show>
    </ul>
  );
}

function Entry(props: { one: Upload }): JSX.Element {
  const percent = () => Math.round(props.one.progress * 100);
  const name = () => props.one.filename;
  const words = composer.files;
  const [expanded, setExpanded] = createSignal(false);
  const toggle = ({ currentTarget }: { currentTarget: Element }) => {
    setExpanded(!expanded());
    currentTarget.closest("li")?.scrollIntoView({ block: "nearest", inline: "nearest" });
  };
  return (
    <li class={styles.entry} data-state={props.one.state} data-expanded={expanded() || undefined}>
      <div class={styles.picture} data-spoiler={props.one.spoiler || undefined}>
        <Show when={props.one.preview} fallback={<Icon name="clip" size={32} />}>
          <img src={props.one.preview} alt="" />
        </Show>
        <Show when={narrow()}>
          <button type="button" class={styles.expand} aria-label={words.edit({ name: name() })} aria-expanded={expanded()} onClick={toggle}>
            <Icon name="pencil" size={16} />
          </button>
        </Show>
      </div>
      <p class={`cut small ${styles.name}`} dir="auto" title={name()}>
        {name()}
      </p>
      <Switch>
        <Match when={props.one.state === "there"}>
          <input
            class={styles.words}
            dir="auto"
            placeholder={props.one.preview ? words.describe : words.describeOther}
            aria-label={words.describeFile({ name: name() })}
            maxlength="1024"
            value={props.one.description}
            onInput={(event) => changeUpload(props.one.key, { description: event.currentTarget.value })}
          />
        </Match>
        <Match when={props.one.state === "sending"}>
          <div class={styles.progress}>
            <progress max="100" value={percent()} aria-label={words.uploading({ name: name() })} />
            <span class="small soft">{words.progress({ percent: percent(), size: bytes(props.one.size) })}</span>
          </div>
        </Match>
        <Match when={true}>
          <p class={styles.failed} role="alert">
            {props.one.state === "lost" ? words.lostHere : props.one.error}
          </p>
        </Match>
      </Switch>
      <div class={styles.tools}>
        <Show when={props.one.state === "failed"}>
          <IconButton icon="send" size={16} label={words.retry({ name: name() })} onClick={() => startUpload(props.one.key)} />
        </Show>
        <Show when={props.one.state !== "lost"}>
          <IconButton
            icon="eye"
            size={16}
            label={words.spoiler({ name: name() })}
            pressed={props.one.spoiler}
            onClick={() => changeUpload(props.one.key, { spoiler: !props.one.spoiler })}
          />
        </Show>
        <IconButton icon="close" size={16} label={words.remove({ name: name() })} onClick={() => cancelUpload(props.one.key)} />
      </div>
    </li>
  );
}

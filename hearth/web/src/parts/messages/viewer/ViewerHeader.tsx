// The viewer's top bar: the file's name, zoom, save and close.
import { type JSX, Show } from "solid-js";
import { common } from "../../../i18n/common.ts";
import { files as words } from "../../../i18n/files.ts";
import { navigation } from "../../../i18n/navigation.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { narrow, touch } from "../../../ui/media.ts";
import { albumSaver } from "../media/imageItems.ts";
import { saveLinkOf } from "../media/sealed.ts";
import type { Picture } from "../media/viewer.ts";
import styles from "./Viewer.module.css";

interface Props {
  picture: Picture;
  position?: string;
  canSave: boolean;
  isZoomed: boolean;
  onZoom?: () => void;
  onClose: () => void;
}

export function ViewerHeader(props: Props): JSX.Element {
  const saveLabel = () => (props.picture.video ? words.download : words.save);
  return (
    <header class={styles.bar}>
      <Show when={narrow()}>
        <IconButton icon="back" label={navigation.back} onClick={() => props.onClose()} />
      </Show>
      <div class={styles.title}>
        <bdi class="cut">{props.picture.name}</bdi>
        <span role="status">{props.position}</span>
      </div>
      <Show when={props.onZoom && !(narrow() && touch())}>
        <IconButton
          icon={props.isZoomed ? "zoomOut" : "zoomIn"}
          label={props.isZoomed ? words.zoomOut : words.zoomIn}
          onClick={() => props.onZoom?.()}
        />
      </Show>
      <Show when={props.canSave}>
        <Show when={props.picture.message && albumSaver(props.picture.message)}>
          {(save) => <IconButton icon="downloadAll" label={words.saveAll} onClick={() => save()()} />}
        </Show>
        <a class={styles.save} {...saveLinkOf(props.picture, props.picture.name)} aria-label={saveLabel()} data-tip={saveLabel()}>
          <Icon name="download" />
        </a>
      </Show>
      <Show when={!narrow()}>
        <IconButton icon="close" label={common.close} onClick={() => props.onClose()} />
      </Show>
    </header>
  );
}

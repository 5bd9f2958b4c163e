// Images and videos as a grid, which opens the viewer.
import { createEffect, createMemo, For, type JSX, onCleanup, Show, untrack } from "solid-js";
import type { MediaPlace } from "../../../actions/messages/media/gallery.ts";
import { gallery as text } from "../../../i18n/gallery.ts";
import { Nothing } from "../../shell/Panel.tsx";
import { filesOf, hidesDownloads, picturesOf } from "../media/pictures.ts";
import { setViewing, viewing, type Viewing } from "../media/viewer.ts";
import styles from "./Gallery.module.css";
import { GalleryTile } from "./GalleryTile.tsx";
import { ListEnd } from "./ListEnd.tsx";
import { createMediaList } from "./mediaList.ts";

export function Grid(props: { place: MediaPlace; onEmpty: () => void }): JSX.Element {
  const list = createMediaList(props.place, ["image", "video"], filesOf);
  const pictures = createMemo(() => picturesOf(list.messages()));
  // Tiles are matched by key, so that a change elsewhere keeps their focus and their revealed spoilers.
  const byKey = createMemo(() => new Map(pictures().map((picture) => [picture.key, picture])));
  let opened: Viewing | undefined;

  function open(key: string | undefined): void {
    opened = {
      get pictures() {
        return pictures();
      },
      get loadMore() {
        return list.phase() === "all" ? undefined : loadAhead;
      },
      get at() {
        return pictures().findIndex((picture) => picture.key === key);
      },
      hideDownload: hidesDownloads(byKey().get(key ?? "")?.message?.channel_id),
    };
    setViewing(opened);
  }

  /** A failed page has its own backoff. */
  function loadAhead(): void {
    if (list.phase() === "more") list.loadMore();
  }

  createEffect(() => list.phase() === "all" && !list.messages().length && untrack(props.onEmpty));
  onCleanup(() => viewing() === opened && setViewing(null));
  return (
    <div class={styles.scroller} tabindex="0" role="group" aria-label={text.title}>
      <ul class={styles.grid}>
        <For each={[...byKey().keys()]}>
          {(key) => (
            <Show when={byKey().get(key)}>{(picture) => <GalleryTile picture={picture()} onOpen={() => open(key)} />}</Show>
          )}
        </For>
      </ul>
      <ListEnd list={list} isEmpty={!pictures().length}>
        <Nothing icon="picture">{text.none}</Nothing>
      </ListEnd>
    </div>
  );
}

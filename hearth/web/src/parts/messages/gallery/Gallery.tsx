// The panel with a conversation's images and videos, the newest first.
import { createEffect, createMemo, createSignal, For, type JSX, Match, on, onCleanup, Show, Switch } from "solid-js";
import { reasonOf } from "../../../core/api/refusal.ts";
import type { Channel, Id } from "../../../core/api/types.ts";
import { ageGate } from "../../../i18n/ageGate.ts";
import { common } from "../../../i18n/common.ts";
import { gallery as text } from "../../../i18n/gallery.ts";
import { hasMessageAccess, may } from "../../../store/guilds/channels.ts";
import { isAgeGated } from "../../../store/moderation/ageGate.ts";
import { Button } from "../../../ui/Button.tsx";
import { Nothing, Panel } from "../../shell/Panel.tsx";
import { hidesDownloads, picturesOf } from "../media/pictures.ts";
import { setViewing, viewing, type Viewing } from "../media/viewer.ts";
import styles from "./Gallery.module.css";
import { GalleryTile } from "./GalleryTile.tsx";
import { createMediaList, type MediaList } from "./mediaList.ts";

export default function Gallery(props: { channel: Channel }): JSX.Element {
  const canRead = () => hasMessageAccess(props.channel) && may(props.channel, "READ_MESSAGE_HISTORY");
  return (
    <Panel title={text.title}>
      <Switch fallback={<Grid channelId={props.channel.id} />}>
        <Match when={!canRead()}>
          <Nothing icon="lock">{text.noHistory}</Nothing>
        </Match>
        <Match when={isAgeGated(props.channel.id)}>
          <Nothing icon="lock">{ageGate.title}</Nothing>
        </Match>
      </Switch>
    </Panel>
  );
}

function Grid(props: { channelId: Id }): JSX.Element {
  const { channelId } = props;
  const list = createMediaList(channelId);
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
      hideDownload: hidesDownloads(channelId),
    };
    setViewing(opened);
  }

  /** A failed page has its own backoff. */
  function loadAhead(): void {
    if (list.phase() === "more") list.loadMore();
  }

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
      <End list={list} isEmpty={!pictures().length} />
    </div>
  );
}

/** The end of the grid, which loads the next page when it comes into view. */
function End(props: { list: MediaList; isEmpty: boolean }): JSX.Element {
  const { list } = props;
  let end!: HTMLDivElement;
  const [isInView, setInView] = createSignal(false);
  const observer = new IntersectionObserver((entries) => setInView(Boolean(entries.at(-1)?.isIntersecting)));
  // Each page starts a new observation, because its tiles may have pushed the end out of view.
  createEffect(() => {
    if (list.phase() !== "more") return;
    observer.observe(end);
    onCleanup(() => {
      observer.disconnect();
      setInView(false);
    });
  });
  createEffect(on(isInView, (now) => now && list.loadMore()));
  return (
    <div ref={end} class={styles.end} role="status">
      <Switch>
        <Match when={list.phase() === "failed"}>
          <p class="bad">{reasonOf(list.error())}</p>
          <Button onClick={list.loadMore}>{common.tryAgain}</Button>
        </Match>
        <Match when={list.phase() === "indexing"}>{text.indexing}</Match>
        <Match when={list.phase() === "loading"}>{common.loading}</Match>
        <Match when={list.phase() === "more"}>
          <Button data-more kind="quiet" onClick={list.loadMore}>
            {text.more}
          </Button>
        </Match>
        <Match when={list.isBehind()}>
          <p>{text.behind}</p>
          <Button onClick={list.reload}>{common.tryAgain}</Button>
        </Match>
        <Match when={props.isEmpty}>
          <Nothing icon="picture">{text.none}</Nothing>
        </Match>
      </Switch>
    </div>
  );
}

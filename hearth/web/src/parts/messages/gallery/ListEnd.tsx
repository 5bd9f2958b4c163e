// The end of a media list, which loads the next page when it comes into view.
import { createEffect, createSignal, type JSX, Match, on, onCleanup, Switch } from "solid-js";
import { reasonOf } from "../../../core/api/refusal.ts";
import { common } from "../../../i18n/common.ts";
import { gallery as text } from "../../../i18n/gallery.ts";
import { Button } from "../../../ui/Button.tsx";
import styles from "./Gallery.module.css";
import type { MediaList } from "./mediaList.ts";

/** `children` explain an empty list. */
export function ListEnd(props: { list: MediaList; isEmpty: boolean; children: JSX.Element }): JSX.Element {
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
        <Match when={props.isEmpty}>{props.children}</Match>
      </Switch>
    </div>
  );
}

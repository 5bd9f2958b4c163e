// The threads and posts whose titles match a search.
import { For, type JSX, Show } from "solid-js";
import { meetThread } from "../../../actions/threads/meeting.ts";
import type { Channel, Id } from "../../../core/api/types.ts";
import { isForum } from "../../../core/threads/threads.ts";
import { search as words } from "../../../i18n/search.ts";
import { channelName, channels } from "../../../store/guilds/channels.ts";
import { search, setSearch } from "../../../store/messages/search.ts";
import { Button } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import type { Marker } from "../markup/Markdown.tsx";
import markdown from "../markup/Markdown.module.css";
import { openThread, placeOf } from "./places.ts";
import styles from "./Search.module.css";

/** More titles would push the messages off a phone's screen. */
const COLLAPSED_COUNT = 3;

export function Titles(props: { marker?: Marker }): JSX.Element {
  const row = (id: Id): JSX.Element => {
    meetThread(() => id);
    return <Show when={channels[id]}>{(thread) => <Title thread={thread()} marker={props.marker} />}</Show>;
  };
  return (
    <section class={styles.group} aria-label={words.titles}>
      <h3>{words.titles}</h3>
      <For each={search.titlesExpanded ? search.titles : search.titles?.slice(0, COLLAPSED_COUNT)}>{row}</For>
      <Show when={search.titlesExpanded && search.hasMoreTitles}>
        <p class="soft small">{words.moreTitles}</p>
      </Show>
      <Show when={search.titles?.[COLLAPSED_COUNT]}>
        <Button kind="quiet" onClick={() => setSearch({ titlesExpanded: !search.titlesExpanded })}>
          {search.titlesExpanded ? words.showFewer : words.showMore}
        </Button>
      </Show>
    </section>
  );
}

function Title(props: { thread: Channel; marker?: Marker }): JSX.Element {
  const parentId = (): Id => props.thread.parent_id ?? "";
  return (
    <button type="button" class={styles.title} data-result onClick={() => openThread(props.thread)}>
      <Icon name={isForum(channels[parentId()]) ? "forum" : "thread"} />
      <b>
        <For each={props.marker?.(channelName(props.thread))} fallback={channelName(props.thread)}>
          {([piece, isHit]) => (isHit ? <mark class={markdown.hit}>{piece}</mark> : piece)}
        </For>
      </b>
      <span class="soft small cut">{placeOf(parentId())}</span>
    </button>
  );
}

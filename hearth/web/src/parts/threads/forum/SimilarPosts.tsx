// The earlier posts whose titles resemble the one being typed, so that a question isn't asked twice.
import { For, type JSX, Show } from "solid-js";
import type { Channel } from "../../../core/api/types.ts";
import { forums as text } from "../../../i18n/forums.ts";
import { channelName } from "../../../store/guilds/channels.ts";
import { foundThreads } from "../found.ts";
import { followThread } from "../navigation.ts";
import { pathOf } from "../rights.ts";
import styles from "./Forum.module.css";
import { Solved } from "./Tags.tsx";

/** More would push the message field off a phone's screen. */
const MAX_POSTS = 3;

export function SimilarPosts(props: { forum: Channel; title: string }): JSX.Element {
  const found = foundThreads(props.forum.id, () => ({ similar_to: props.title, sort_by: "last_message_time", limit: MAX_POSTS }));
  return (
    <Show when={found.threads().length}>
      <section class={styles.similar} aria-label={text.similar}>
        <h2>{text.similar}</h2>
        <ul>
          <For each={found.threads()}>
            {(post) => (
              <li>
                <a href={pathOf(post)} onClick={(event) => followThread(event, post)}>
                  <bdi class="grow">{channelName(post)}</bdi>
                  <Show
                    when={post.solved}
                    fallback={<span class="soft small">{text.replies({ count: post.message_count ?? 0 })}</span>}
                  >
                    <Solved post={post} />
                  </Show>
                </a>
              </li>
            )}
          </For>
        </ul>
      </section>
    </Show>
  );
}

// The buttons that narrow a forum's list to a status and to tags.
import { For, type JSX, Show } from "solid-js";
import type { Channel, Id } from "../../../core/api/types.ts";
import type { PostStatus } from "../../../core/threads/answers.ts";
import { forums as text } from "../../../i18n/forums.ts";
import styles from "./Tags.module.css";
import { TagButtons } from "./Tags.tsx";

export interface Filter {
  status: PostStatus | null;
  tags: Id[];
}

const STATUSES: PostStatus[] = ["unanswered", "open", "solved"];

export function Filters(props: { forum: Channel; filter: Filter; onChange: (change: Partial<Filter>) => void }): JSX.Element {
  const hasTags = () => Boolean(props.forum.available_tags?.length);
  const isChosen = (status: PostStatus) => props.filter.status === status;
  const toggle = (status: PostStatus) => props.onChange({ status: isChosen(status) ? null : status });
  return (
    <Show when={props.forum.questions || hasTags()}>
      <div class={styles.filters}>
        <Show when={props.forum.questions}>
          <div class={styles.buttons} role="group" aria-label={text.statusFilter}>
            <For each={STATUSES}>
              {(status) => (
                <button type="button" class={styles.tag} aria-pressed={isChosen(status)} onClick={() => toggle(status)}>
                  {text.status[status]}
                </button>
              )}
            </For>
          </div>
        </Show>
        <Show when={hasTags()}>
          <TagButtons
            label={text.filter}
            forum={props.forum}
            chosen={props.filter.tags}
            onChange={(tags) => props.onChange({ tags })}
          />
        </Show>
      </div>
    </Show>
  );
}

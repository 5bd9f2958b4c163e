// A channel's name and topic in the header. Both open the full topic.
import { createEffect, createSignal, type JSX, on, Show } from "solid-js";
import type { Id } from "../../../core/api/types.ts";
import { narrow } from "../../../ui/media.ts";
import { later } from "../../bots/AnswerHosts.tsx";
import { Markdown } from "./Markdown.tsx";
import styles from "./Topic.module.css";

const TopicDialog = later(() => import("./TopicDialog.tsx"));

export function TitleWithTopic(props: { title: string; topic: string; guildId?: Id; communityName?: string }): JSX.Element {
  const [expanded, setExpanded] = createSignal(false);
  createEffect(
    on(
      () => props.title,
      () => setExpanded(false),
    ),
  );
  const expand = (event: MouseEvent) => {
    if (event.target instanceof Element && !event.target.closest("a, button")) setExpanded(true);
  };
  return (
    <>
      <div class={styles.heading}>
        <h1>
          <button type="button" class="cut" aria-haspopup="dialog" onClick={() => setExpanded(true)}>
            {props.title}
          </button>
        </h1>
        <p class={`cut ${styles.topic}`} data-topic onClick={expand}>
          <Show when={props.communityName}>
            <bdi class={styles.community}>{props.communityName}</bdi>
          </Show>
          <Markdown form={narrow() ? "preview" : "line"} text={props.topic} guildId={props.guildId} />
        </p>
      </div>
      <Show when={expanded()}>
        <TopicDialog {...props} onClose={() => setExpanded(false)} />
      </Show>
    </>
  );
}

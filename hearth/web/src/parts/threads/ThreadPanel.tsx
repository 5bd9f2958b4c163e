// A thread or post beside its channel, with its own timeline and composer.
import { createEffect, type JSX, onMount, Show } from "solid-js";
import { isUnmet, meetThread } from "../../actions/threads/meeting.ts";
import { markChannelAsRead } from "../notifications/reading.ts";
import { isThread } from "../../core/threads/threads.ts";
import type { Channel, Id } from "../../core/api/types.ts";
import { common } from "../../i18n/common.ts";
import { threads as text } from "../../i18n/threads.ts";
import { channelName, channels } from "../../store/guilds/channels.ts";
import { place } from "../../store/shell/place.ts";
import { IconButton } from "../../ui/Button.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { touch } from "../../ui/media.ts";
import { OPEN } from "../../ui/open.ts";
import { navigate } from "../../ui/router.ts";
import { focusComposer } from "../messages/composer/active.ts";
import { Composer } from "../messages/composer/Composer.tsx";
import { Timeline } from "../messages/timeline/Timeline.tsx";
import { closeThread } from "./navigation.ts";
import { isPost, pathOf } from "./rights.ts";
import ThreadBar from "./ThreadBar.tsx";
import styles from "./ThreadPanel.module.css";

export default function ThreadPanel(props: { threadId: Id }): JSX.Element {
  const thread = () => {
    const channel = channels[props.threadId];
    return isThread(channel) && channel?.parent_id === place().channel ? channel : undefined;
  };
  meetThread(() => props.threadId);
  // The full view explains a lost thread and keeps its draft. Just closing the panel would send the rest of a
  // half-typed sentence to the channel.
  createEffect(() => {
    if (thread() || isUnmet(props.threadId)) return;
    navigate(`/channels/${place().guild}/${props.threadId}`, { replace: true });
  });
  return (
    <Show when={thread()} keyed fallback={<div data-thread={props.threadId} />}>
      {(channel) => <Conversation thread={channel} />}
    </Show>
  );
}

function Conversation(props: { thread: Channel }): JSX.Element {
  const name = () => channelName(props.thread);
  let panel!: HTMLElement;
  onMount(() => {
    const composer = touch() ? null : panel.querySelector<HTMLElement>("[data-composer]");
    (composer ?? panel).focus();
  });

  function onKeyDown(event: KeyboardEvent): void {
    if (event.key !== "Escape" || event.shiftKey || event.defaultPrevented || document.querySelector(OPEN)) return;
    event.stopPropagation();
    markChannelAsRead(props.thread.id);
    closeThread();
  }

  function openFullView(): void {
    navigate(pathOf(props.thread));
    if (!touch()) focusComposer();
  }

  return (
    <aside
      ref={panel}
      class={styles.panel}
      tabindex="-1"
      aria-label={name()}
      data-thread={props.thread.id}
      onKeyDown={onKeyDown}
    >
      <header class={styles.header}>
        <Icon name={isPost(props.thread) ? "forum" : "thread"} class="soft" />
        <h2 class="cut grow">{name()}</h2>
        <IconButton icon="fullScreen" label={text.fullView} onClick={openFullView} />
        <IconButton icon="close" label={common.close} onClick={closeThread} />
      </header>
      <ThreadBar thread={props.thread} />
      <div class={styles.timeline} data-region>
        <Timeline channel={props.thread} name={name()} />
      </div>
      <div data-region>
        <Composer channel={props.thread} name={name()} />
      </div>
    </aside>
  );
}

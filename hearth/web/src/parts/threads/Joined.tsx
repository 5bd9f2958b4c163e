// The threads that the person has joined, below their channel in the channel list.
import { createMemo, createSignal, For, type JSX, Show } from "solid-js";
import { compare } from "../../core/api/snowflake.ts";
import type { Channel } from "../../core/api/types.ts";
import { home } from "../../i18n/home.ts";
import { shell } from "../../i18n/shell.ts";
import { threads as text } from "../../i18n/threads.ts";
import { channelName, may } from "../../store/guilds/channels.ts";
import { mutedChannel } from "../../store/notifications/notify.ts";
import { isOnScreen, place } from "../../store/shell/place.ts";
import { isUnread, mentionsIn } from "../../store/notifications/reads.ts";
import { viewing } from "../../store/moderation/viewAs.ts";
import { Badge } from "../../ui/Badge.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { follow } from "../../ui/router.ts";
import tree from "../guilds/channels/ChannelTree.module.css";
import { DraftMark, showsDraft } from "../guilds/channels/DraftMark.tsx";
import { menuAt } from "./menuAt.tsx";
import { isSecret, pathOf } from "./rights.ts";
import { revealSelectedRows } from "../shell/keyboard/focus.ts";
import styles from "./threads.module.css";

/** Threads below one channel, until the person asks for all. */
const MOST = 8;

export default function Joined(props: { threads: Channel[] }): JSX.Element {
  const [all, setAll] = createSignal(false);
  /** "View as" hides the threads that the other role or member can't see. */
  const visible = createMemo(() => (viewing() ? props.threads.filter((one) => may(one, "VIEW_CHANNEL")) : props.threads));
  // Importance decides which threads are shown. Their order is that of their creation, so that no row jumps.
  const shown = createMemo(() => {
    const weight = (one: Channel) => (isOnScreen(one.id) ? 3 : mentionsIn(one) ? 2 : Number(isUnread(one)));
    const ranked = visible().map((one) => ({ one, weight: weight(one), last: one.last_message_id ?? one.id }));
    ranked.sort((a, b) => b.weight - a.weight || compare(b.last, a.last));
    return ranked.slice(0, all() ? undefined : MOST).map(({ one }) => one).sort((a, b) => compare(b.id, a.id));
  });
  return (
    <>
      <For each={shown()}>{(thread) => <Row thread={thread} />}</For>
      <Show when={visible().length - shown().length}>
        {(count) => (
          <li class={`${tree.line} ${styles.branch}`}>
            <button type="button" class={tree.entry} onClick={() => setAll(true)}>
              {text.more({ count: count() })}
            </button>
          </li>
        )}
      </Show>
    </>
  );
}

function Row(props: { thread: Channel }): JSX.Element {
  const menu = menuAt(() => props.thread, tree.more);
  // This row may load after its thread has opened.
  if (place().channel === props.thread.id) revealSelectedRows();
  const count = () => mentionsIn(props.thread);
  const spoken = () => {
    const plain = channelName(props.thread);
    const name = showsDraft(props.thread.id) ? home.hasDraft({ name: plain }) : plain;
    if (count()) return text.spoken({ name: shell.channels.mentions({ name, count: count() }) });
    return isUnread(props.thread) ? shell.channels.unread({ name: text.spoken({ name }) }) : text.spoken({ name });
  };
  return (
    <li class={`${tree.line} ${styles.branch}`}>
      <a
        class={tree.entry}
        draggable={false}
        href={pathOf(props.thread)}
        aria-label={spoken()}
        aria-current={place().channel === props.thread.id ? "page" : undefined}
        data-unread={isUnread(props.thread) || undefined}
        data-mentions={count() || undefined}
        data-muted={mutedChannel(props.thread) || undefined}
        onClick={follow}
        {...menu.handlers}
      >
        <Show when={isSecret(props.thread)}>
          <Icon name="lock" size={14} />
        </Show>
        <span class="cut grow">{channelName(props.thread)}</span>
        <DraftMark channelId={props.thread.id} />
        <Badge count={count()} class={tree.count} />
      </a>
      <menu.Button />
    </li>
  );
}

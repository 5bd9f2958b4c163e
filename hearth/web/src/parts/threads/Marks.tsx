// Small signs for the state of a thread in a list.
import { For, type JSX } from "solid-js";
import { isArchived } from "../../core/threads/threads.ts";
import type { Channel } from "../../core/api/types.ts";
import { forums } from "../../i18n/forums.ts";
import { threads as text } from "../../i18n/threads.ts";
import { isUnread, mentionsIn } from "../../store/notifications/reads.ts";
import { Badge } from "../../ui/Badge.tsx";
import { isLocked, isPinned, isPost, isSecret } from "./rights.ts";
import styles from "./threads.module.css";

export function Marks(props: { thread: Channel }): JSX.Element {
  const marks = () => {
    const { thread } = props;
    const { pinned, locked, unread } = text.marks;
    const closed = isArchived(thread) && isPost(thread) && forums.closedMark;
    return [isPinned(thread) && pinned, isSecret(thread) && text.private, isLocked(thread) ? locked : closed, isUnread(thread) && unread].filter(Boolean);
  };
  return (
    <>
      <For each={marks()}>{(mark) => <span class={styles.mark}>{mark}</span>}</For>
      <Badge count={mentionsIn(props.thread)} />
    </>
  );
}

// The bar that says how many messages are new, until they are read.
import { type JSX, Show } from "solid-js";
import { createdMs } from "../../../core/api/snowflake.ts";
import { sinceWhen } from "../../../core/time/time.ts";
import type { Id } from "../../../core/api/types.ts";
import { messages } from "../../../i18n/messages.ts";
import { today } from "../../../store/time/clock.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { narrow } from "../../../ui/media.ts";
import styles from "./Timeline.module.css";

/** Fewer new messages are in view anyway. */
const FEW = 8;

export function News(props: {
  /** The last message that was read; null if nothing is new. */
  after: Id | null;
  count: number;
  /** Whether `count` is the true number. Otherwise, there are more. */
  counted: boolean;
  /** Whether the first new message is in view. */
  atFirst: boolean;
  /** Whether the view has skipped the first new message, so that even a few need the bar. */
  hasSkipped: boolean;
  onFirst: () => void;
  onLatest: () => void;
  onRead: () => void;
}): JSX.Element {
  const words = messages.timeline;
  const text = (after: Id) => {
    const { count } = props;
    // Somebody who has never read the channel has no time to count from. Small screens have no room for it beside the button.
    if (after === "0" || (narrow() && !props.atFirst)) return (props.counted ? words.newsEver : words.atLeastEver)({ count });
    return (props.counted ? words.news : words.atLeast)({ count, time: sinceWhen(createdMs(after), today()) });
  };
  return (
    <Show when={props.count > (props.hasSkipped ? 0 : FEW) ? props.after : null}>
      {(after) => (
        <div class={styles.news} data-news={props.count}>
          <button type="button" onClick={() => props.onFirst()}>
            <span class="cut">{text(after())}</span>
            <Show when={!props.atFirst}>
              <span class={styles.jump}>{words.toFirst}</span>
            </Show>
          </button>
          <button type="button" class={styles.jump} aria-label={words.toNewestLabel} onClick={() => props.onLatest()}>
            {words.toNewest}
          </button>
          <IconButton icon="close" label={words.read} onClick={() => props.onRead()} />
        </div>
      )}
    </Show>
  );
}

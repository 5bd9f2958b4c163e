// One row of the timeline: a message, sent or not yet, with the date or the mark "New" above it.
import { createMemo, type JSX, Show, untrack } from "solid-js";
import { longDate } from "../../../core/time/time.ts";
import type { Channel } from "../../../core/api/types.ts";
import { messages } from "../../../i18n/messages.ts";
import { Message } from "../Message.tsx";
import { Pending } from "../Pending.tsx";
import type { Place } from "./rows.ts";
import styles from "./Timeline.module.css";
import { LockedRun } from "../../e2ee/Marks.tsx";
import { isLocked } from "./places.ts";

export function Row(props: {
  key: string;
  channel: Channel;
  place: Place | undefined;
  /** Whether messages may be missing from this row on. */
  afterGap: boolean;
  /** Whether the server may have lost messages just before this row. */
  afterLoss: boolean;
  /** Whether this is a post's first message, below older ones that were moved here. */
  afterMoved: boolean;
  marked: boolean;
  /** Whether Tab reaches this row. */
  last: boolean;
  onFocus: () => void;
  onJump: (messageId: string) => void;
}): JSX.Element {
  const { key } = props;
  const head = () => props.afterGap || props.afterLoss || props.afterMoved || (props.place?.head ?? !isLocked(key));
  const marks = createMemo(() => Boolean(props.afterGap || props.afterLoss || props.afterMoved || props.place?.fresh || props.place?.day));
  const one = () => key.startsWith("~") ? (
    <Pending nonce={key.slice(1)} channelId={props.channel.id} head={head()} reachable={props.last} onFocus={props.onFocus} />
  ) : (
    <Message
      id={key}
      channel={props.channel}
      head={head()}
      marked={props.marked}
      reachable={props.last}
      onFocus={props.onFocus}
      onJump={props.onJump}
    />
  );
  // Only a DM's rows pay for following their lock.
  const content = props.channel.guild_id ? (
    one()
  ) : (
    <Show when={isLocked(key)} fallback={untrack(one)}>
      {props.place && <LockedRun channelId={props.channel.id} reachable={props.last} onFocus={props.onFocus} />}
    </Show>
  );
  return (
    <div class={styles.row} classList={{ [styles.head as string]: head() }} data-key={key}>
      {marks() ? <Marks place={props.place} afterGap={props.afterGap} afterLoss={props.afterLoss} afterMoved={props.afterMoved} /> : null}
      {content}
    </div>
  );
}

/** The lines above a message: a gap, the date, and the mark "New". */
function Marks(props: { place: Place | undefined; afterGap: boolean; afterLoss: boolean; afterMoved: boolean }): JSX.Element {
  return (
    <>
      <Show when={props.afterLoss}>
        <p class={styles.note}>{messages.timeline.lost}</p>
      </Show>
      <Show when={props.afterGap}>
        <p class={styles.note}>{messages.timeline.gap}</p>
      </Show>
      <Show when={props.afterMoved}>
        <p class={styles.note}>{messages.timeline.postStart}</p>
      </Show>
      <Show when={props.place?.day}>
        {(day) => (
          <p class={styles.day} classList={{ [styles.fresh as string]: props.place?.fresh ?? false }}>
            <span>{longDate(day())}</span>
            <Show when={props.place?.fresh}>
              <b>{messages.timeline.new}</b>
            </Show>
          </p>
        )}
      </Show>
      <Show when={props.place?.fresh && !props.place.day}>
        <p class={styles.new}>
          <b>{messages.timeline.new}</b>
        </p>
      </Show>
    </>
  );
}

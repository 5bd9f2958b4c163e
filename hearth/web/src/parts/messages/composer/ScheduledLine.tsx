// The number of messages that the server sends to this channel later, below the composer. A click lists those of all channels.
import { createEffect, createMemo, createSignal, type JSX, on, Show, Suspense } from "solid-js";
import { loadScheduled } from "../../../actions/messages/scheduled.ts";
import { afterCrowd } from "../../../actions/users/session.ts";
import type { Id } from "../../../core/api/types.ts";
import { scheduled as text } from "../../../i18n/scheduled.ts";
import { reasonOf, scheduled } from "../../../store/messages/scheduled.ts";
import { whenWanted } from "../../../store/shell/settled.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { say } from "../../../ui/toast.tsx";
import styles from "./Composer.module.css";
import { Scheduled } from "../scheduled/Scheduled.tsx";

export default function ScheduledLine(props: { channelId: Id }): JSX.Element {
  const [open, setOpen] = createSignal(false);
  whenWanted(() => scheduled.list === null, () => afterCrowd(loadScheduled));
  const failures = createMemo(() => scheduled.list?.filter((one) => one.error));
  // Every channel shows failures, because a deleted channel can't.
  const failed = () => failures()?.length ?? 0;
  const waiting = () => scheduled.list?.filter((one) => one.channel_id === props.channelId).length ?? 0;
  createEffect(
    on(failures, (now, before) => {
      // The first list has old failures too. The line below the composer shows them.
      const fresh = before && now?.find((one) => !before.some((each) => each.id === one.id));
      if (fresh) say(text.notSent({ reason: reasonOf(fresh) }), true);
    }),
  );
  return (
    <>
      <Show when={failed() || waiting()}>
        <button type="button" class={styles.later} data-failed={failed() > 0 || undefined} onClick={() => setOpen(true)}>
          <Icon name={failed() ? "warning" : "clock"} size={14} />
          <span class="cut">{failed() ? text.failed({ count: failed() }) : text.waiting({ count: waiting() })}</span>
        </button>
      </Show>
      <Show when={open()}>
        <Suspense>
          <Scheduled onClose={() => setOpen(false)} />
        </Suspense>
      </Show>
    </>
  );
}

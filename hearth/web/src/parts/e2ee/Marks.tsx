// The marks of encryption in a timeline. Plain conversations show some of them, so they load no cryptography.
import { createEffect, createMemo, createSignal, type JSX, on, onCleanup, Show } from "solid-js";
import type { Channel, Id, Message } from "../../core/api/types.ts";
import { stamp } from "../../core/time/time.ts";
import { e2ee as text } from "../../i18n/e2ee.ts";
import { canEncrypt, differingTime, doubtAbout, lockReason } from "../../store/e2ee/conversations.ts";
import { reviews } from "../../store/e2ee/keys.ts";
import { today } from "../../store/time/clock.ts";
import { me, myId } from "../../store/users/session.ts";
import { Button } from "../../ui/Button.tsx";
import { Icon } from "../../ui/Icon.tsx";
import messageStyles from "../messages/Message.module.css";
import { openDialog } from "../shell/dialogs.ts";
import { openKeyDialog } from "./keyDialog.ts";
import styles from "./Marks.module.css";

/** A server can't hide a flag for longer than this by delaying the review. */
const MAX_REVIEW_MS = 10_000;

/** The flags after a message of an encrypted conversation. */
export function Flags(props: { message: Message }): JSX.Element {
  const doubt = createMemo(() => doubtAbout(props.message));
  const [isConfirmed, setConfirmed] = createSignal(false);
  // An honest message can be newer than the last review, so only a later one confirms a doubt.
  createEffect(
    on(doubt, (found) => {
      setConfirmed(false);
      if (!found) return;
      const channelId = props.message.channel_id;
      let isCurrent = true;
      const confirm = () => isCurrent && setConfirmed(true);
      const timer = setTimeout(confirm, MAX_REVIEW_MS);
      import("../../actions/e2ee/conversations.ts").then(({ recheck }) => recheck(channelId)).then(confirm, () => {});
      onCleanup(() => {
        isCurrent = false;
        clearTimeout(timer);
      });
    }),
  );
  const warning = () => {
    const found = isConfirmed() && doubt();
    // Rosters aren't stored, so a page that starts offline knows none.
    return found === "roster" && !reviews[props.message.channel_id] ? false : found;
  };
  return (
    <>
      <Show when={!props.message.sealed}>
        <span class={`${messageStyles.edited} ${styles.plain}`}>{text.flags.plain}</span>
      </Show>
      <Show when={differingTime(props.message) !== undefined}>
        <span class={messageStyles.edited}>
          {text.flags.written({ time: stamp(differingTime(props.message) ?? 0, today()) })}
        </span>
      </Show>
      <Show when={warning()}>
        {(found) => <span class={`${messageStyles.edited} ${styles.warning}`}>{text.flags[found()]}</span>}
      </Show>
    </>
  );
}

/** One notice for a run of messages that this device can't open. */
export function LockedRun(props: { channelId: Id; reachable: boolean; onFocus: () => void }): JSX.Element {
  const reason = createMemo(() => lockReason(props.channelId));
  return (
    <article class={styles.locked} aria-label={text.locked.label} tabindex={props.reachable ? 0 : -1} onFocusIn={props.onFocus}>
      <Icon name="lock" size={18} />
      <p>{text.locked[reason()]}</p>
      <Show when={reason() !== "absent"}>
        <Button onClick={() => openKeyDialog("older")}>{text.locked.enterKey}</Button>
      </Show>
    </article>
  );
}

/** Below a request for encryption, while the conversation is still plain. */
export function OpenRequest(props: { message: Message; channel: Channel }): JSX.Element {
  return (
    <Show when={canEncrypt(props.channel)}>
      <p class={styles.request}>
        <span class="soft small">{text.notYet}</span>
        <Show when={props.message.author.id !== myId()}>
          <Button onClick={() => openDialog({ kind: "encryption", channelId: props.channel.id, isAnswer: true })}>
            {me().dm_card ? text.encrypt : text.setUp}
          </Button>
        </Show>
      </p>
    </Show>
  );
}

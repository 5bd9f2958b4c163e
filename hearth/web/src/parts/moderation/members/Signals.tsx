// The marks beside a name that tell moderators to look: flagged, reported, timed out, held back or gone.
import { For, type JSX } from "solid-js";
import type { Signal } from "../../../core/moderation/desk.ts";
import type { Id } from "../../../core/api/types.ts";
import { desk } from "../../../i18n/desk.ts";
import { memberOf } from "../../../store/guilds/guilds.ts";
import { isFuture } from "../../../store/time/clock.ts";
import styles from "./desk.module.css";

export function isTimedOut(guildId: Id, userId: Id): boolean {
  return isFuture(memberOf(guildId, userId)?.communication_disabled_until);
}

/** `signals` are from the server. Timeouts and membership follow the events, so an undo shows at once. */
export function Signals(props: { guildId: Id; id: Id; signals: Signal[]; banned?: boolean | null }): JSX.Element {
  const all = () => {
    const found: (keyof typeof desk.signals)[] = props.signals.filter((one) => one !== "timed_out");
    if (isTimedOut(props.guildId, props.id)) found.push("timed_out");
    if (!memberOf(props.guildId, props.id)) found.push(props.banned ? "banned" : "left");
    return found;
  };
  return (
    <For each={all()}>
      {(signal) => (
        <span class={styles.signal} data-signal={signal}>
          {desk.signals[signal]}
        </span>
      )}
    </For>
  );
}

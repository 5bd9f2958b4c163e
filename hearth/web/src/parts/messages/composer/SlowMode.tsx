// The slow mode of a channel, and the time until the person can post again.
import { type JSX, Show } from "solid-js";
import { countdown, duration } from "../../../core/time/duration.ts";
import type { Id } from "../../../core/api/types.ts";
import { composer } from "../../../i18n/composer.ts";
import { slowSeconds, slowUntil } from "../../../store/messages/slow.ts";
import { secondsLeft } from "../../../ui/countdown.ts";
import { Icon } from "../../../ui/Icon.tsx";
import styles from "./Composer.module.css";

export function SlowMode(props: { channelId: Id }): JSX.Element {
  const left = secondsLeft(() => slowUntil(props.channelId));
  return (
    <Show when={slowSeconds(props.channelId)}>
      {(seconds) => (
        <p class={styles.slow} data-slow={left()}>
          <Icon name="clock" size={14} />
          <span class="cut">{left() ? composer.slow.left({ time: countdown(left()) }) : composer.slow.on({ time: duration(seconds()) })}</span>
        </p>
      )}
    </Show>
  );
}

// Sample messages that show the theme, the message display, the text size and the time format.
import { type JSX, Show } from "solid-js";
import { serverNow } from "../../core/time/serverClock.ts";
import { clockTime, stamp } from "../../core/time/time.ts";
import { settings } from "../../i18n/settings.ts";
import message from "../../parts/messages/Message.module.css";
import { Face } from "../../parts/users/Face.tsx";
import { density } from "../../store/shell/prefs.ts";
import { today } from "../../store/time/clock.ts";
import { me, myId } from "../../store/users/session.ts";
import { userName } from "../../store/users/users.ts";
import styles from "./Settings.module.css";

const text = settings.appearance.preview;

export function AppearancePreview(): JSX.Element {
  return (
    <div class={styles.preview} role="img" aria-label={text.label}>
      <Sample isFirst text={text.first} />
      <Sample text={text.second} />
    </div>
  );
}

function Sample(props: { text: string; isFirst?: boolean }): JSX.Element {
  const now = serverNow();
  const isCompact = () => density() === "compact";
  return (
    <div class={message.message}>
      <Show when={isCompact()}>
        <time class={message.side}>{clockTime(now)}</time>
      </Show>
      <Show when={props.isFirst && !isCompact()}>
        <span class={message.face}>
          <Face id={myId()} />
        </span>
      </Show>
      <div class={message.who} hidden={!props.isFirst && !isCompact()}>
        <bdi class={message.name}>{userName(me())}</bdi>
        <time class={message.time}>{stamp(now, today())}</time>
      </div>
      <div class={message.body}>{props.text}</div>
    </div>
  );
}

// The author and one line of a message, at the top of its menu.
import { type JSX, Show } from "solid-js";
import { sentMs } from "../../core/api/snowflake.ts";
import type { Id, Message } from "../../core/api/types.ts";
import { stamp } from "../../core/time/time.ts";
import { today } from "../../store/time/clock.ts";
import { MessagePreview } from "./markup/Markdown.tsx";
import styles from "./MenuQuote.module.css";
import { isWrittenByPerson } from "./messageMenu.ts";
import { byline } from "../../store/messages/speakers.ts";

export function MenuQuote(props: { message: Message; guildId?: Id }): JSX.Element {
  return (
    <blockquote class={styles.quote}>
      <p class={styles.author}>
        <bdi class="cut">{byline(props.guildId, props.message)}</bdi>
        <time>{stamp(sentMs(props.message), today())}</time>
      </p>
      <Show when={isWrittenByPerson(props.message)}>
        <div class="cut" dir="auto">
          <MessagePreview message={props.message} guildId={props.guildId} />
        </div>
      </Show>
    </blockquote>
  );
}

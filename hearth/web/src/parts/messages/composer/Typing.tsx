// The line below the composer that names the people who are typing.
import { type JSX, Show } from "solid-js";
import type { Id } from "../../../core/api/types.ts";
import { composer } from "../../../i18n/composer.ts";
import { nameIn } from "../../../store/guilds/guilds.ts";
import { typingIn } from "../../../store/messages/typing.ts";
import styles from "./Composer.module.css";

export function Typing(props: { channelId: Id; guildId?: Id }): JSX.Element {
  const words = () => {
    const [name, other, third, ...more] = typingIn(props.channelId).map((id) => nameIn(props.guildId, id));
    if (name === undefined) return "";
    if (other === undefined) return composer.typing.one({ name });
    if (third === undefined) return composer.typing.two({ name, other });
    return more.length ? composer.typing.many : composer.typing.three({ name, other, third });
  };
  return (
    <p class={styles.typing} aria-live="polite">
      <Show when={words()}>
        <span class={styles.dots} aria-hidden="true">
          <i />
          <i />
          <i />
        </span>
        <span class="cut">{words()}</span>
      </Show>
    </p>
  );
}

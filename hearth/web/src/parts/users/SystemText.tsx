// The sentence of a system message, in which the author's name opens their profile and the user menu.
import { type JSX, Show } from "solid-js";
import { type Channel, isWebhook, type Message } from "../../core/api/types.ts";
import { EmojiText } from "../messages/markup/Markdown.tsx";
import { showProfile } from "./profile.ts";
import { systemText } from "../messages/system.ts";
import styles from "./UserButton.module.css";

/** Marks the position of the name, which depends on the language. */
const NAME_PLACEHOLDER = "\ufffc";

export function SystemText(props: { message: Message; name: string; channel: Channel }): JSX.Element {
  const author = () => props.message.author;
  const name = () => (isWebhook(author()) ? props.name : NAME_PLACEHOLDER);
  const parts = () => systemText(props.message, name(), props.channel).split(NAME_PLACEHOLDER);
  return (
    <>
      <EmojiText text={parts()[0]} />
      <Show when={parts().length > 1}>
        <button
          type="button"
          class={styles.inline}
          data-user={author().id}
          onClick={(event) => showProfile(author().id, props.channel.guild_id, event.currentTarget)}
        >
          <bdi>{props.name}</bdi>
        </button>
        <EmojiText text={parts().slice(1).join("")} />
      </Show>
    </>
  );
}

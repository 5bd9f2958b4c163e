// The marks on a bot's answer: the command above it, "thinking", and the note below an ephemeral message.
import { type JSX, Show } from "solid-js";
import { shownName } from "../../../core/bots/interactions.ts";
import { createdMs } from "../../../core/api/snowflake.ts";
import type { Id, Message } from "../../../core/api/types.ts";
import { interactions as words } from "../../../i18n/interactions.ts";
import { dismissMessage } from "../../../store/messages/ephemeral.ts";
import { authorName } from "../../../store/guilds/guilds.ts";
import { isFuture } from "../../../store/time/clock.ts";
import { learn } from "../../../store/users/users.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { touch } from "../../../ui/media.ts";
import { focusComposer } from "../../messages/composer/active.ts";
import { Face } from "../../users/Face.tsx";
import { showProfile } from "../../users/profile.ts";
import styles from "./answers.module.css";

/** Time after which a bot can no longer finish its answer. */
const TOKEN_MS = 15 * 60_000;

/** The line "ann used /roll". */
export function Used(props: { message: Message; guildId?: Id }): JSX.Element {
  const about = props.message.interaction_metadata;
  if (!about) return null;
  const { name = "", command_type } = about.triggering_interaction_metadata ?? about;
  const { user } = about;
  learn(user);
  const who = (
    <button type="button" class={styles.user} data-user={user.id} onClick={(event) => showProfile(user.id, props.guildId, event.currentTarget)}>
      <Face id={user.id} guildId={props.guildId} size={18} />
      <bdi class="cut">{authorName(props.guildId, user)}</bdi>
    </button>
  );
  return <p class={styles.used}>{words.used({ name: who, command: <Command name={name} type={command_type ?? 1} /> })}</p>;
}

export function Command(props: { name: string; type: number }): JSX.Element {
  return <bdi class={`${styles.command} cut`}>{shownName(props)}</bdi>;
}

/** The content of a deferred answer. `name` is the bot's. */
export function Thinking(props: { id: Id; name: string }): JSX.Element {
  return (
    <p class={styles.thinking}>
      <Show when={isFuture(createdMs(props.id) + TOKEN_MS)} fallback={words.gaveUp}>
        <Dots />
        {words.thinking({ name: props.name })}
      </Show>
    </p>
  );
}

export function Dots(): JSX.Element {
  return (
    <span class={styles.dots} aria-hidden="true">
      <i />
      <i />
      <i />
    </span>
  );
}

export function OnlyYou(props: { message: Message }): JSX.Element {
  const dismiss = () => {
    dismissMessage(props.message);
    keepFocus();
  };
  return (
    <p class={styles.note}>
      <Icon name="eye" size={14} />
      {words.onlyYou}
      <button type="button" onClick={dismiss}>
        {words.dismissMessage}
      </button>
    </p>
  );
}

/** Give the focus to the composer, because the pressed button is gone. On a phone, that would open the keyboard. */
export function keepFocus(): void {
  if (!touch()) focusComposer();
}

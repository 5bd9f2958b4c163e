// Below the messages: the person's commands that wait for a bot, or that got no answer.
import { createEffect, createSignal, For, type JSX, on, Show } from "solid-js";
import type { Id } from "../../../core/api/types.ts";
import { common } from "../../../i18n/common.ts";
import { interactions as words } from "../../../i18n/interactions.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { authorName } from "../../../store/guilds/guilds.ts";
import { type Attempt, commandsIn, dismiss, lastAnswer } from "../../../store/bots/interactions.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { say } from "../../../ui/toast.tsx";
import { firstLine } from "../../messages/markup/plainText.ts";
import styles from "./answers.module.css";
import { Command, Dots, keepFocus } from "./Marks.tsx";

/** Maximum characters of an answer in a toast. */
const TOAST_CHARS = 140;

/** `atEnd` tells whether the newest message is on screen. `onRun` is called for each new command. */
export default function Invocations(props: { channelId: Id; atEnd: boolean; onRun: () => void }): JSX.Element {
  const [said, setSaid] = createSignal("");
  createEffect(
    on(lastAnswer, (message) => {
      if (message?.channel_id !== props.channelId) return;
      const guildId = channels[props.channelId]?.guild_id;
      const text = words.said({ name: authorName(guildId, message.author), text: firstLine(message, guildId).slice(0, TOAST_CHARS) });
      // The button that was pressed can be far above its answer.
      if (props.atEnd) setSaid(text);
      else say(text);
    }, { defer: true }),
  );
  return (
    <>
      <For each={commandsIn(props.channelId)}>
        {(attempt) => {
          if (!attempt.failed) props.onRun();
          return <Invocation attempt={attempt} />;
        }}
      </For>
      <p class="unseen" aria-live="polite">
        {said()}
      </p>
    </>
  );
}

function Invocation(props: { attempt: Attempt }): JSX.Element {
  const { key, command, retry, edit } = props.attempt;
  const name = () => command && <Command name={command.name} type={command.type} />;
  const leave = (then?: () => void) => () => {
    dismiss(key);
    keepFocus();
    then?.();
  };
  return (
    <div class={styles.invocation} data-invocation={props.attempt.failed ? "failed" : "sending"}>
      <Show
        when={props.attempt.failed}
        fallback={
          <>
            <Dots />
            <p>{words.sending({ command: name() })}</p>
          </>
        }
      >
        {(why) => (
          <>
            <Icon name="warning" size={18} />
            <div>
              <p role="alert">
                {name()} <span class={styles.why}>{why()}</span>
              </p>
              <p class={styles.note}>
                <Show when={!props.attempt.final}>
                  <button type="button" onClick={leave(retry)}>
                    {common.tryAgain}
                  </button>
                </Show>
                <Show when={edit}>
                  <button type="button" onClick={leave(edit)}>
                    {words.edit}
                  </button>
                </Show>
                <button type="button" onClick={leave()}>
                  {words.dismiss}
                </button>
              </p>
            </div>
          </>
        )}
      </Show>
    </div>
  );
}

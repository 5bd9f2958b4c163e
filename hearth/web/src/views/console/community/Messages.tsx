// Reads and deletes the messages of a community's channel, in the console. Nothing loads by itself, because each read is logged.
import { createSignal, For, type JSX, Show } from "solid-js";
import { consoleCall } from "../../../actions/console/console.ts";
import type { Id } from "../../../core/api/types.ts";
import { consoleCommunities as text } from "../../../i18n/consoleCommunities.ts";
import { withNames } from "../../../parts/moderation/reports/quoted.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { TextField } from "../../../ui/Field.tsx";
import { attempt, say } from "../../../ui/toast.tsx";
import { ask, Buttons, Filters } from "../pieces.tsx";
import styles from "../shared.module.css";
import { ChannelField, channelsOf, type CommunityDetails, When } from "../shared.tsx";

const words = text.messages;

/** Messages that one read loads. */
const PAGE = 50;

interface Message {
  id: Id;
  author: string;
  timestamp: string;
  content: string;
  attachments: string[];
}

/** Ask before a message is deleted for good. */
export function askToDelete(channel: Id, message: Id, author: string, then?: () => void): void {
  ask({ title: words.question({ name: author }), text: words.text, action: words.delete, run: () => consoleCall("delete_message_as_operator", { channel, message }).then(() => (say(words.deleted), then?.())) });
}

export function Messages(props: { of: CommunityDetails }): JSX.Element {
  const [chosen, setChosen] = createSignal(channelsOf(props.of)[0]?.id ?? "");
  const [link, setLink] = createSignal("");
  /** The messages that were read, the newest first. */
  const [shown, setShown] = createSignal<{ channel: Id; messages: Message[]; more: boolean }>();
  const linked = () => new RegExp(`/channels/${props.of.id}/(\\d+)(?:/(\\d+))?`).exec(link());
  const read = (channel: Id, before?: Id, newer: Message[] = []) =>
    attempt(async () => {
      const { messages } = await consoleCall<{ messages: Message[] }>("read_guild_messages", { channel, before, limit: PAGE });
      setShown({ channel, messages: [...newer, ...messages.toReversed()], more: messages.length === PAGE });
    });
  const begin = (event: SubmitEvent) => {
    event.preventDefault();
    const [, channel = chosen(), message] = linked() ?? [];
    void read(channel, message && String(BigInt(message) + 1n));
  };
  const drop = (gone: Message) => setShown((was) => was && { ...was, messages: was.messages.filter((one) => one !== gone) });
  const badLink = () => link() !== "" && !linked();
  return (
    <>
      <p class="soft">{words.intro}</p>
      <form onSubmit={begin}>
        <Filters>
          <ChannelField of={props.of} value={chosen()} onChange={setChosen} />
          <TextField label={words.link} inputmode="url" autocomplete="off" error={badLink() ? words.badLink : undefined} onInput={(event) => setLink(event.currentTarget.value.trim())} />
          <Button type="submit" icon="eye" disabled={badLink() || !(chosen() || link())}>
            {words.read}
          </Button>
        </Filters>
      </form>
      <Show when={shown()}>
        {(now) => (
          <>
            <ol class={styles.messages} aria-label={text.tabs.messages}>
              <For each={now().messages} fallback={<li class="soft">{words.none}</li>}>
                {(one) => (
                  <li>
                    <div class="grow">
                      <b>
                        <bdi>{one.author}</bdi>
                      </b>{" "}
                      <span class="soft small">
                        <When at={one.timestamp} clock />
                      </span>
                      <p dir="auto">{withNames(one.content, props.of.id, props.of.channel_list)}</p>
                      <Show when={one.attachments.length}>
                        <p class="soft small">{words.files({ names: one.attachments.join(", ") })}</p>
                      </Show>
                    </div>
                    <IconButton icon="trash" size={18} label={words.deleteOf({ name: one.author })} onClick={() => askToDelete(now().channel, one.id, one.author, () => drop(one))} />
                  </li>
                )}
              </For>
            </ol>
            <Show when={now().more}>
              <Buttons>
                <Button onClick={() => void read(now().channel, now().messages.at(-1)?.id, now().messages)}>{words.older}</Button>
              </Buttons>
            </Show>
          </>
        )}
      </Show>
    </>
  );
}

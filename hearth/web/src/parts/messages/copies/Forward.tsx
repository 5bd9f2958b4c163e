// Asks where messages are to be forwarded, and sends them there in order, with a comment.
import { createSignal, For, type JSX, onCleanup, onMount, Show } from "solid-js";
import { forward } from "../../../actions/messages/copies.ts";
import { send } from "../../../actions/messages/send.ts";
import { createPacer } from "../../../actions/shell/pace.ts";
import { parseMessage } from "../../../core/messages/editor/shorthand.ts";
import { reasonOf, Refusal } from "../../../core/api/refusal.ts";
import { ALREADY_DONE } from "../../../core/api/schema.ts";
import type { Channel, Id, Message } from "../../../core/api/types.ts";
import { copies } from "../../../i18n/copies.ts";
import { language } from "../../../i18n/index.ts";
import { channelName, channels, isPrivate } from "../../../store/guilds/channels.ts";
import { forgetForwarded, noteForwarded, wasForwarded } from "../../../store/messages/forwarded.ts";
import { emoticons } from "../../../store/shell/prefs.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { sending } from "../../../ui/sending.ts";
import { say } from "../../../ui/toast.tsx";
import { EditorField } from "../editor/EditorField.tsx";
import type { EditorModel } from "../editor/model.ts";
import { MessagePreview } from "../markup/Markdown.tsx";
import { firstLine } from "../markup/plainText.ts";
import { Places } from "../share/Places.tsx";
import styles from "../share/Share.module.css";
import { maxMessageLength } from "../../../store/shell/serverConfig.ts";
import { PublicNotice } from "../../community/archive/PublicNotice.tsx";
import { sawNotice } from "../../../store/community/notice.ts";

const text = copies.forward;

const MOST = 5;
const MAX_PREVIEWS = 3;
const MAX_PREVIEW_LENGTH = 40;
/** The rate limit of new messages in one channel. */
const RATE = { count: 5, windowMs: 5000 };

const nameOf = (channel: Channel) => (isPrivate(channel) ? "" : "#") + channelName(channel);
const listed = (all: Channel[]) => new Intl.ListFormat(language).format(all.map(nameOf));

const hasFiles = (message: Message) => (message.message_snapshots?.[0]?.message ?? message).attachments.length > 0;

const keyOf = (channel: Channel, message: Message) => `${channel.id}.${message.id}`;

function previewOf(message: Message): string {
  const characters = Array.from(firstLine(message, channels[message.channel_id]?.guild_id));
  return characters.slice(0, MAX_PREVIEW_LENGTH).join("") + (characters.length > MAX_PREVIEW_LENGTH ? "…" : "");
}

export function Forward(props: { messages: Message[]; onDone?: () => void; onClose: () => void }): JSX.Element {
  const { messages, onDone } = props;
  const isSeries = messages.length > 1;
  /** The keys of the messages that this dialog has sent or skipped. */
  const handled = new Set<string>();
  const completed: Channel[] = [];
  /** Whether an earlier dialog has sent some of the messages. */
  let hasResumed = false;
  /** The key of the message that the user can skip. */
  const [refused, setRefused] = createSignal<string>();
  const [progress, setProgress] = createSignal("");
  let isOpen = true;
  onCleanup(() => (isOpen = false));
  const [chosen, setChosen] = createSignal<Channel[]>([]);
  const [comment, setComment] = createSignal("");
  const ids = (): Id[] => chosen().map((one) => one.id);
  const without = (channel: Channel) => setChosen(chosen().filter((one) => one.id !== channel.id));
  const toggle = (channel: Channel) => (ids().includes(channel.id) ? without(channel) : chosen().length < MOST ? setChosen([...chosen(), channel]) : say(text.intro({ count: MOST }), true));
  // With destinations in several communities, typed names are resolved for each one on sending.
  const commentChannel = () => (new Set(chosen().map((channel) => channel.guild_id)).size > 1 ? undefined : chosen()[0]);
  let editor!: EditorModel;
  const fail = (channel: Channel, message: Message, error: unknown): Error => {
    const details = { place: nameOf(channel), reason: reasonOf(error) };
    const position = { number: String(messages.indexOf(message) + 1), total: String(messages.length) };
    const problem = isSeries ? text.failedAt({ ...details, ...position, preview: previewOf(message) }) : text.failed(details);
    if (isSeries && error instanceof Refusal && !error.passing) setRefused(keyOf(channel, message));
    if (!isOpen) say(problem, true);
    return new Error(problem);
  };
  /** Return false if the user has stopped the series. It can take minutes, and closing the dialog is the only way out. */
  const forwardAll = async (channel: Channel, consent: boolean): Promise<boolean> => {
    const pace = createPacer(RATE.count, RATE.windowMs);
    for (const [index, message] of messages.entries()) {
      if (handled.has(keyOf(channel, message))) continue;
      if (isSeries && wasForwarded(channel.id, message.id)) {
        hasResumed = true;
        continue;
      }
      if (isSeries) setProgress(text.progress({ done: String(index + 1), total: String(messages.length) }));
      await pace();
      if (!isOpen && isSeries) {
        say(text.stopped({ place: nameOf(channel), done: String(index), total: String(messages.length) }));
        return false;
      }
      try {
        await forward(message, channel.id, consent);
      } catch (error) {
        // Only the response to an earlier attempt was lost.
        const hasArrived = isSeries && error instanceof Refusal && error.code === ALREADY_DONE;
        if (!hasArrived) throw fail(channel, message, error);
      }
      handled.add(keyOf(channel, message));
      if (isSeries) noteForwarded(channel.id, message.id);
    }
    return true;
  };
  const form = sending(async () => {
    const all = chosen();
    const written = parseMessage(comment(), emoticons());
    const noticed = all.filter((channel) => sawNotice(channel.id));
    setRefused(undefined);
    for (const channel of all) {
      const consent = noticed.includes(channel);
      if (!(await forwardAll(channel, consent))) return;
      if (written.content) send(channel.id, { ...written, consent });
      completed.push(channel);
      without(channel);
    }
    forgetForwarded(completed.map(({ id }) => id), messages.map(({ id }) => id));
    if (isOpen) {
      props.onClose();
      onDone?.();
    }
    const done = text.done({ places: listed(all) });
    say(hasResumed ? `${done} ${text.notRepeated}` : done);
  });
  const submit = () => chosen().length && !form.busy() && void form.send();
  const skip = (key: string) => {
    handled.add(key);
    submit();
  };
  return (
    <Dialog
      title={messages.length > 1 ? text.titleMany({ count: messages.length }) : text.title}
      intro={text.intro({ count: MOST })}
      onClose={props.onClose}
      onSubmit={submit}
      actions={
        <>
          <span class={`grow soft small ${styles.chosen}`} role="status">
            {(form.busy() && progress()) || listed(chosen())}
          </span>
          <Button type="submit" kind="primary" busy={form.busy()} disabled={!chosen().length}>
            {text.action}
          </Button>
        </>
      }
    >
      <div class={styles.shared}>
        <For each={messages.slice(0, MAX_PREVIEWS)}>
          {(message) => (
            <p class="cut">
              <MessagePreview message={message} guildId={channels[message.channel_id]?.guild_id} />
            </p>
          )}
        </For>
      </div>
      <Places plain files={messages.some(hasFiles)} chosen={ids()} onChoose={toggle} />
      <For each={chosen()}>{(channel) => <PublicNotice channel={channel} />}</For>
      <EditorField
        ref={(model) => (editor = model)}
        label={text.comment}
        channel={commentChannel()}
        rows={1}
        maxLength={maxMessageLength()}
        allowSilent
        value={comment()}
        onChange={setComment}
        onSubmit={() => form.busy() || editor.textarea().form?.requestSubmit()}
      />
      <Show when={form.error()}>
        {/* On a phone, the end of the dialog is out of view. */}
        <div class={styles.problem} ref={(problem) => onMount(() => problem.scrollIntoView({ block: "nearest" }))}>
          <p class="bad" role="alert">
            {form.error()}
          </p>
          <Show when={refused()}>{(key) => <Button onClick={() => skip(key())}>{text.skip}</Button>}</Show>
        </div>
      </Show>
    </Dialog>
  );
}

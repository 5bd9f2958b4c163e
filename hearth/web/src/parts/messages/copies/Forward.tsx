// Asks where a message is to be forwarded, and sends it there with a comment.
import { createSignal, For, type JSX, Show } from "solid-js";
import { forward } from "../../../actions/messages/copies.ts";
import { send } from "../../../actions/messages/send.ts";
import { parseMessage } from "../../../core/messages/editor/shorthand.ts";
import { reasonOf } from "../../../core/api/refusal.ts";
import type { Channel, Id, Message } from "../../../core/api/types.ts";
import { copies } from "../../../i18n/copies.ts";
import { language } from "../../../i18n/index.ts";
import { channelName, channels, isPrivate } from "../../../store/guilds/channels.ts";
import { emoticons } from "../../../store/shell/prefs.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { sending } from "../../../ui/sending.ts";
import { say } from "../../../ui/toast.tsx";
import { EditorField } from "../editor/EditorField.tsx";
import type { EditorModel } from "../editor/model.ts";
import { MessagePreview } from "../markup/Markdown.tsx";
import { Places } from "../share/Places.tsx";
import styles from "../share/Share.module.css";
import { maxMessageLength } from "../../../store/shell/serverConfig.ts";
import { PublicNotice } from "../../community/archive/PublicNotice.tsx";
import { sawNotice } from "../../../store/community/notice.ts";

const text = copies.forward;

const MOST = 5;

const nameOf = (channel: Channel) => (isPrivate(channel) ? "" : "#") + channelName(channel);
const listed = (all: Channel[]) => new Intl.ListFormat(language).format(all.map(nameOf));

export function Forward(props: { message: Message; onClose: () => void }): JSX.Element {
  const { message } = props;
  const [chosen, setChosen] = createSignal<Channel[]>([]);
  const [comment, setComment] = createSignal("");
  const ids = (): Id[] => chosen().map((one) => one.id);
  const without = (channel: Channel) => setChosen(chosen().filter((one) => one.id !== channel.id));
  const toggle = (channel: Channel) => (ids().includes(channel.id) ? without(channel) : chosen().length < MOST ? setChosen([...chosen(), channel]) : say(text.intro({ count: MOST }), true));
  // With destinations in several communities, typed names are resolved for each one on sending.
  const commentChannel = () => (new Set(chosen().map((channel) => channel.guild_id)).size > 1 ? undefined : chosen()[0]);
  let editor!: EditorModel;
  const form = sending(async () => {
    const all = chosen();
    const written = parseMessage(comment(), emoticons());
    const noticed = all.filter((channel) => sawNotice(channel.id));
    for (const channel of all) {
      const consent = noticed.includes(channel);
      await forward(message, channel.id, consent).catch((failure: unknown) => {
        throw new Error(text.failed({ place: nameOf(channel), reason: reasonOf(failure) }));
      });
      if (written.content) send(channel.id, { ...written, consent });
      // After a failure, only the rest is sent again.
      without(channel);
    }
    props.onClose();
    say(text.done({ places: listed(all) }));
  });
  return (
    <Dialog
      title={text.title}
      intro={text.intro({ count: MOST })}
      onClose={props.onClose}
      onSubmit={() => chosen().length && void form.send()}
      actions={
        <>
          <span class={`grow soft small ${styles.chosen}`} role="status">
            {listed(chosen())}
          </span>
          <Button type="submit" kind="primary" busy={form.busy()} disabled={!chosen().length}>
            {text.action}
          </Button>
        </>
      }
    >
      <div class={styles.shared}>
        <p class="cut">
          <MessagePreview message={message} guildId={channels[message.channel_id]?.guild_id} />
        </p>
      </div>
      <Places files={(message.message_snapshots?.[0]?.message ?? message).attachments.length > 0} chosen={ids()} onChoose={toggle} />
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
        <p class="bad" role="alert">
          {form.error()}
        </p>
      </Show>
    </Dialog>
  );
}

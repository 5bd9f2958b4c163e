// Starts a thread in a channel, or from one of its messages.
import { createSignal, type JSX, Show } from "solid-js";
import { startFromMessage, startThread } from "../../actions/threads/threads.ts";
import type { Channel, Message } from "../../core/api/types.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { threads as text } from "../../i18n/threads.ts";
import { may } from "../../store/guilds/channels.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { Switch, TextField } from "../../ui/Field.tsx";
import { sending } from "../../ui/sending.ts";
import { firstLine } from "../messages/markup/plainText.ts";
import { openThread } from "./navigation.ts";
import { mayStartPrivate } from "./rights.ts";
import { byline } from "../../store/messages/speakers.ts";

/** Maximum characters of a message that are proposed as the name. */
const PROPOSED = 60;

export function NewThread(props: { channel: Channel; message?: Message; onClose: () => void }): JSX.Element {
  const { channel, message } = props;
  const line = message ? [...firstLine(message, channel.guild_id)].slice(0, PROPOSED).join("") : "";
  const [name, setName] = createSignal(message?.content ? line : "");
  const onlyPrivate = !may(channel, "CREATE_PUBLIC_THREADS");
  const [secret, setSecret] = createSignal(onlyPrivate);
  const [invitable, setInvitable] = createSignal(true);
  const { busy, error, send } = sending(async () => {
    const made = await (message ? startFromMessage(message, name().trim()) : startThread(channel, name().trim(), secret() ? invitable() : undefined));
    // An open dialog would keep the focus from the thread's composer.
    props.onClose();
    openThread(made);
  });
  return (
    <Dialog
      title={text.new}
      intro={message && text.from({ name: byline(channel.guild_id, message), text: line })}
      onClose={props.onClose}
      onSubmit={() => void send()}
      cancel
      actions={
        <Button type="submit" kind="primary" busy={busy()} disabled={!name().trim()}>
          {dialogs.create}
        </Button>
      }
    >
      <TextField label={text.thread.name} maxlength="100" autofocus error={error()} value={name()} onFocus={(event) => event.currentTarget.select()} onInput={(event) => setName(event.currentTarget.value)} />
      <Show when={!message && mayStartPrivate(channel)}>
        <Switch label={text.private} hint={text.privateHint} checked={secret()} disabled={onlyPrivate} onChange={setSecret} />
        <Show when={secret()}>
          <Switch label={text.invitable} checked={invitable()} onChange={setInvitable} />
        </Show>
      </Show>
    </Dialog>
  );
}

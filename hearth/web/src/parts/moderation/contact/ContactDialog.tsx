// Asks for a subject and a message, and opens a private thread with the moderators.
import { createSignal, type JSX, Show } from "solid-js";
import { contactModerators } from "../../../actions/threads/contact.ts";
import type { Id } from "../../../core/api/types.ts";
import { contact as text } from "../../../i18n/contact.ts";
import { guildMenu } from "../../../i18n/guildMenu.ts";
import { isReadOnly } from "../../../store/guilds/channels.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { TextArea, TextField } from "../../../ui/Field.tsx";
import { navigate } from "../../../ui/router.ts";
import { sending } from "../../../ui/sending.ts";

export function ContactDialog(props: { guildId: Id; channelId: Id; onClose: () => void }): JSX.Element {
  const { guildId, channelId, onClose } = props;
  const [subject, setSubject] = createSignal("");
  const [message, setMessage] = createSignal("");
  const isComplete = () => Boolean(subject().trim() && message().trim());
  const form = sending(async () => {
    const thread = await contactModerators(channelId, { name: subject().trim(), content: message() });
    onClose();
    navigate(`/channels/${guildId}/${thread.id}`);
  });
  return (
    <Dialog
      title={guildMenu.contact}
      intro={text.intro({ name: guilds[guildId]?.name ?? "" })}
      cancel
      onClose={onClose}
      onSubmit={() => isComplete() && void form.send()}
      actions={
        <Button type="submit" kind="primary" disabled={!isComplete()} busy={form.busy()}>
          {text.send}
        </Button>
      }
    >
      <TextField
        label={text.subject}
        maxlength="100"
        value={subject()}
        onInput={(event) => setSubject(event.currentTarget.value)}
      />
      <TextArea
        label={text.message}
        hint={isReadOnly(guildId) ? text.readOnly : undefined}
        rows="5"
        value={message()}
        onInput={(event) => setMessage(event.currentTarget.value)}
      />
      <Show when={form.error()}>
        <p class="bad" role="alert">
          {form.error()}
        </p>
      </Show>
    </Dialog>
  );
}

// The question before a message is deleted.
import type { JSX } from "solid-js";
import { remove } from "../../actions/messages/messages.ts";
import type { Message } from "../../core/api/types.ts";
import { copies } from "../../i18n/copies.ts";
import { dialogs as text } from "../../i18n/dialogs.ts";
import { channels } from "../../store/guilds/channels.ts";
import { myId } from "../../store/users/session.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog, DismissButton } from "../../ui/Dialog.tsx";
import { attempt } from "../../ui/toast.tsx";
import { Markdown } from "./markup/Markdown.tsx";
import { previewSource } from "./markup/plainText.ts";

export default function DeleteMessage(props: { message: Message; onClose: () => void }): JSX.Element {
  return (
    <Dialog
      title={text.confirm.message.title}
      intro={`${text.confirm.message[props.message.author.id === myId() && !props.message.page?.has_coauthors ? "text" : "kept"]} ${copies.forward.deletedToo}`}
      onClose={props.onClose}
      onSubmit={() => {
        const gone = props.message;
        props.onClose();
        void attempt(() => remove(gone));
      }}
      actions={
        <>
          <DismissButton onClick={props.onClose}>{text.cancel}</DismissButton>
          <Button type="submit" kind="bad" autofocus>
            {text.confirm.message.action}
          </Button>
        </>
      }
    >
      <Markdown text={previewSource(props.message)} guildId={channels[props.message.channel_id]?.guild_id} />
    </Dialog>
  );
}

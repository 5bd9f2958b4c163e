// The question before a message is deleted.
import type { JSX } from "solid-js";
import { remove } from "../../actions/messages/messages.ts";
import { listVersions } from "../../actions/messages/pages.ts";
import type { Message } from "../../core/api/types.ts";
import { copies } from "../../i18n/copies.ts";
import { dialogs as text } from "../../i18n/dialogs.ts";
import { channels, may } from "../../store/guilds/channels.ts";
import { myId } from "../../store/users/session.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog, DismissButton } from "../../ui/Dialog.tsx";
import { loaded } from "../../ui/loaded.ts";
import { createBackgroundResource } from "../../ui/loading/resource.ts";
import { attempt } from "../../ui/toast.tsx";
import { Markdown } from "./markup/Markdown.tsx";
import { previewSource } from "./markup/plainText.ts";
import { isPlain } from "../../store/e2ee/keys.ts";

/** Return an accessor for whether a message has other people's words. It gives undefined until a page's history has loaded. */
function createHasOtherWriters(message: () => Message): () => boolean | undefined {
  const isEvident = () => message().author.id !== myId() || message().page?.has_coauthors;
  const [versions] = createBackgroundResource(() => !isEvident() && message().page && message(), listVersions);
  return () => {
    if (isEvident()) return true;
    if (!message().page) return false;
    return loaded(versions)?.some((version) => version.author_id !== myId());
  };
}

export default function DeleteMessage(props: { message: Message; onClose: () => void }): JSX.Element {
  const channel = () => channels[props.message.channel_id];
  const hasOtherWriters = createHasOtherWriters(() => props.message);
  const isRefused = () => Boolean(props.message.page && hasOtherWriters() && !may(channel(), "MANAGE_MESSAGES"));
  const intro = () => {
    if (isRefused()) return text.confirm.message.shared;
    if (hasOtherWriters() === undefined) return copies.forward.deletedToo;
    return `${text.confirm.message[hasOtherWriters() ? "kept" : "text"]} ${copies.forward.deletedToo}`;
  };
  return (
    <Dialog
      title={text.confirm.message.title}
      intro={intro()}
      onClose={props.onClose}
      onSubmit={() => {
        const gone = props.message;
        props.onClose();
        void attempt(() => remove(gone));
      }}
      actions={
        <>
          <DismissButton onClick={props.onClose}>{text.cancel}</DismissButton>
          <Button type="submit" kind="bad" disabled={isRefused()} autofocus>
            {text.confirm.message.action}
          </Button>
        </>
      }
    >
      <Markdown text={previewSource(props.message)} isPlain={isPlain(props.message)} guildId={channel()?.guild_id} />
    </Dialog>
  );
}

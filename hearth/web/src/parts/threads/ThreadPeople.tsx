// Adds members of the community to a thread, one after the other.
import { createSignal, type JSX } from "solid-js";
import { addToThread } from "../../actions/threads/threads.ts";
import type { Channel, Id } from "../../core/api/types.ts";
import { threads } from "../../i18n/threads.ts";
import { canRead, channelName } from "../../store/guilds/channels.ts";
import { nameIn } from "../../store/guilds/guilds.ts";
import { Dialog, DismissButton } from "../../ui/Dialog.tsx";
import { attempt } from "../../ui/toast.tsx";
import { MemberField } from "../guilds/MemberField.tsx";

const text = threads.people;

export function ThreadPeople(props: { thread: Channel; onClose: () => void }): JSX.Element {
  const guildId = props.thread.guild_id as Id;
  const [note, setNote] = createSignal<string>(text.hint);
  const add = async (userId: Id) => {
    if (await attempt(() => addToThread(props.thread.id, userId))) setNote(text.added({ name: nameIn(guildId, userId) }));
  };
  return (
    <Dialog title={text.title({ name: channelName(props.thread) })} onClose={props.onClose} actions={<DismissButton onClick={props.onClose}>{text.done}</DismissButton>}>
      <MemberField label={text.field} guildId={guildId} eligible={(userId) => canRead(props.thread, userId)} onChoose={(userId) => void add(userId)} />
      <p class="soft small" role="status">
        {note()}
      </p>
    </Dialog>
  );
}

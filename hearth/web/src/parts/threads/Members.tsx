// The members of a thread, in place of the member list of a channel.
import { createEffect, createMemo, type JSX, onCleanup, Show, untrack } from "solid-js";
import { loadStatuses } from "../../actions/guilds/members.ts";
import { listThreadMembers, removeFromThread } from "../../actions/threads/threads.ts";
import type { Channel, Id } from "../../core/api/types.ts";
import { shell } from "../../i18n/shell.ts";
import { threads as text } from "../../i18n/threads.ts";
import { nameIn } from "../../store/guilds/guilds.ts";
import { myId, session } from "../../store/users/session.ts";
import { noteThreadMembers, threadMembers } from "../../store/threads/threadMembers.ts";
import { statusOf } from "../../store/users/users.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { Gradual } from "../../ui/Gradual.tsx";
import { attempt } from "../../ui/toast.tsx";
import { openDialog } from "../shell/dialogs.ts";
import { MemberRow } from "../guilds/MemberList.tsx";
import list from "../guilds/MemberList.module.css";
import { mayAddPeople, mayRemovePeople, wordsFor } from "./rights.ts";
import { createResource } from "../../ui/loading/resource.ts";
import { loaded } from "../../ui/loaded.ts";
import { LoadError } from "../../ui/loading/LoadError.tsx";
import styles from "./threads.module.css";
import { offlineNote } from "../shell/offlineNote.ts";

export default function Members(props: { thread: Channel }): JSX.Element {
  const guildId = () => props.thread.guild_id as Id;
  const [found] = createResource(() => session.connection === "ready" && props.thread.id, async (id) => ({ id, ids: await listThreadMembers(id, guildId()) }));
  createEffect(() => {
    const members = loaded(found);
    if (!members) return;
    untrack(() => noteThreadMembers(members.id, members.ids));
    onCleanup(() => noteThreadMembers(members.id, undefined));
  });
  loadStatuses(guildId, () => threadMembers[props.thread.id] ?? []);
  const order = new Intl.Collator();
  const ids = createMemo(() =>
    (threadMembers[props.thread.id] ?? [])
      .map((id) => ({ id, away: Number(statusOf(id) === "offline"), name: nameIn(guildId(), id) }))
      .sort((a, b) => a.away - b.away || order.compare(a.name, b.name))
      .map(({ id }) => id),
  );
  return (
    <aside class={list.list} aria-label={shell.members.label} tabindex="0">
      <div class={list.row}>
        <h2 class={list.group}>
          {wordsFor(props.thread).members} <span>{ids().length || ""}</span>
        </h2>
      </div>
      <LoadError of={found} />
      {!ids().length && offlineNote() && <p class={`${list.missing} soft small`}>{offlineNote()}</p>}
      <Gradual class={styles.people} each={ids()}>
        {(id) => (
          <>
            <MemberRow item={{ member: id }} guildId={guildId()} />
            <Show when={id !== myId() && mayRemovePeople(props.thread)}>
              <IconButton icon="close" size={16} label={text.people.remove({ name: nameIn(guildId(), id) })} onClick={() => void attempt(() => removeFromThread(props.thread.id, id))} />
            </Show>
          </>
        )}
      </Gradual>
      <Show when={mayAddPeople(props.thread)}>
        <Button kind="quiet" icon="plus" onClick={() => openDialog({ kind: "threadPeople", channelId: props.thread.id })}>
          {text.people.add}
        </Button>
      </Show>
    </aside>
  );
}

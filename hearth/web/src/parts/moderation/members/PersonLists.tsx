// The lists in the panel for a person: last messages, earlier actions, and notes of moderators.
import { For, type JSX, type Resource, Show } from "solid-js";
import { meetThread } from "../../../actions/threads/meeting.ts";
import { addNote, deleteNote } from "../../../actions/moderation/desk.ts";
import type { Note } from "../../../core/moderation/desk.ts";
import { createdMs } from "../../../core/api/snowflake.ts";
import { stamp } from "../../../core/time/time.ts";
import type { AuditEntry, Id, Message } from "../../../core/api/types.ts";
import { desk } from "../../../i18n/desk.ts";
import { channelName, channels } from "../../../store/guilds/channels.ts";
import { guilds, nameIn } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";
import { today } from "../../../store/time/clock.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { TextArea } from "../../../ui/Field.tsx";
import { loaded } from "../../../ui/loaded.ts";
import { Loaded } from "../../../ui/loading/Loaded.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { deedOf, linesOf, systemActorOf } from "../auditWords.ts";
import { withNames } from "../reports/quoted.ts";
import { confirm } from "../../shell/dialogs.ts";
import { draftOf } from "../../shell/drafts.ts";
import { jumpTo } from "../../messages/jump.ts";
import styles from "./desk.module.css";
import { PersonName } from "./PersonName.tsx";
import { previewSource } from "../../messages/markup/plainText.ts";

const text = desk.person;

const when = (id: Id) => stamp(createdMs(id), today());

/** Messages are plain text here, so that no link of a spammer opens by a slip. */
export function Messages(props: { found: Resource<Message[] | null>; onJump: () => void }): JSX.Element {
  const jump = (message: Message) => {
    props.onJump();
    jumpTo(message);
  };
  return (
    <ul class={styles.items}>
      <For each={loaded(props.found)} fallback={<li class="soft"><Loaded of={props.found}>{(list) => <>{list() ? text.noMessages : text.notReady}</>}</Loaded></li>}>
        {(message) => {
          meetThread(() => message.channel_id);
          const channel = () => channels[message.channel_id];
          return (
            <li>
              <div class="grow">
                <p class="soft small">{[channel() && `#${channelName(channel()!)}`, when(message.id)].filter(Boolean).join(" · ")}</p>
                <p class={styles.written}>{withNames(previewSource(message), channel()?.guild_id)}</p>
              </div>
              <IconButton icon="back" class={styles.onward} label={text.jump} onClick={() => jump(message)} />
            </li>
          );
        }}
      </For>
    </ul>
  );
}

export function History(props: { guildId: Id; entries: AuditEntry[] | null }): JSX.Element {
  const by = (entry: AuditEntry) => (entry.user_id ? <PersonName guildId={props.guildId} id={entry.user_id} /> : <b>{systemActorOf(entry)}</b>);
  return (
    <ul class={styles.items}>
      <For each={props.entries} fallback={<li class="soft">{props.entries ? text.noActions : text.actionsHidden}</li>}>
        {(entry) => (
          <li>
            <div class="grow">
              <p class="soft small">{when(entry.id)}</p>
              <p>{deedOf(entry, props.guildId, by(entry))}</p>
              <For each={linesOf(entry, props.guildId).filter((line) => line.is)}>{(line) => <p class="soft small">{`${line.what}: ${line.is}`}</p>}</For>
              <Show when={entry.reason}>{(reason) => <q class="soft">{withNames(reason(), props.guildId)}</q>}</Show>
            </div>
          </li>
        )}
      </For>
    </ul>
  );
}

export function Notes(props: { guildId: Id; userId: Id; notes: Note[] | null; onChanged: () => unknown }): JSX.Element {
  // The text outlives a look at another tab.
  const draft = draftOf(`${props.guildId}.${props.userId}.note`, () => "");
  let sending = false;
  const add = async () => {
    if (sending || !draft().trim()) return;
    sending = true;
    if (await attempt(() => addNote(props.guildId, props.userId, draft()))) draft.clear();
    sending = false;
    props.onChanged();
  };
  const remove = (note: Note) =>
    confirm({ title: text.removeTitle, text: text.removeText, action: text.remove, run: () => deleteNote(props.guildId, props.userId, note.id).then(props.onChanged) });
  return (
    <Show when={props.notes} fallback={<p class="soft">{text.notesHidden}</p>}>
      <div class={styles.write}>
        <TextArea label={text.note} hint={text.noteHint({ name: nameIn(props.guildId, props.userId) })} maxlength="1000" value={draft()} onInput={(event) => draft.set(event.currentTarget.value)} />
        <Button kind="primary" onClick={() => void add()}>
          {text.add}
        </Button>
      </div>
      <ul class={styles.items}>
        <For each={props.notes} fallback={<li class="soft">{text.noNotes}</li>}>
          {(note) => (
            <li>
              <div class="grow">
                <p class="soft small">
                  <PersonName guildId={props.guildId} id={note.author_id} /> · {when(note.id)}
                </p>
                <p class={styles.written}>{withNames(note.content, props.guildId)}</p>
              </div>
              <Show when={myId() === note.author_id || myId() === guilds[props.guildId]?.owner_id}>
                <IconButton icon="trash" size={18} label={text.remove} onClick={() => remove(note)} />
              </Show>
            </li>
          )}
        </For>
      </ul>
    </Show>
  );
}

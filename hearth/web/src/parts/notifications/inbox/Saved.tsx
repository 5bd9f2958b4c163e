// Messages that the person saved for later, with their reminders.
import { createMemo, type JSX, Show } from "solid-js";
import { createResource } from "../../../ui/loading/resource.ts";
import { loadSaved, save, unsave } from "../../../actions/messages/saved.ts";
import { stamp } from "../../../core/time/time.ts";
import { later } from "../../../i18n/later.ts";
import { type SavedMessage, saved } from "../../../store/messages/saved.ts";
import { isFuture, today } from "../../../store/time/clock.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { keepFresh } from "../../messages/keepFresh.ts";
import { openDialog } from "../../shell/dialogs.ts";
import { Loading, Nothing } from "../../shell/Panel.tsx";
import styles from "./Inbox.module.css";
import { MessageRow, Row, Rows } from "./Row.tsx";
import { undoOffer } from "../../../i18n/undoOffer.ts";
import { sayWithUndo } from "../../../ui/undoOffer.tsx";
import { Avatar } from "../../../ui/Avatar.tsx";
import { LoadError } from "../../../ui/loading/LoadError.tsx";

const text = later.inbox;

const dueMs = (one: SavedMessage) => (one.save_data.due_at ? Date.parse(one.save_data.due_at) : null);

export function Saved(): JSX.Element {
  const [load] = createResource(
    () => saved.list === null,
    async () => {
      await loadSaved();
      return true;
    },
  );
  // The access to a message may have changed since the list was loaded. On failure, the old list stays.
  const reload = () => saved.list && loadSaved().catch(() => {});
  void reload();
  keepFresh(() => saved.list?.flatMap((entry) => entry.message ?? []), reload);
  const byId = createMemo(() => new Map(saved.list?.map((one) => [one.save_data.message_id, one])));
  return (
    <Rows label={text.saved} ids={[...byId().keys()]} row={(id) => <Show when={byId().get(id)}>{(one) => <Entry one={one()} />}</Show>}>
      <LoadError of={load}>
        <Show when={saved.list} fallback={<Loading />}>
          {byId().size === 0 && <Nothing icon="bookmark">{text.noSaved}</Nothing>}
        </Show>
      </LoadError>
    </Rows>
  );
}

async function remove(one: SavedMessage): Promise<void> {
  const { channel_id, message_id } = one.save_data;
  const due = dueMs(one);
  await unsave(channel_id, message_id);
  if (one.message) sayWithUndo(undoOffer.removedSaved, () => save({ id: message_id, channel_id }, due && isFuture(due) ? due : null));
}

function Entry(props: { one: SavedMessage }): JSX.Element {
  const data = () => props.one.save_data;
  const clear = { label: text.remove, icon: "close", run: () => remove(props.one) } as const;
  return (
    <Show
      when={props.one.message}
      fallback={
        <Row id={data().message_id} title={text.saved} face={<Avatar id={data().message_id} name="" icon="bookmark" size={40} />} messageId={data().message_id} clear={clear}>
          {text.lost}
        </Row>
      }
    >
      {(message) => (
        <MessageRow
          message={message()}
          clear={clear}
          tools={<IconButton icon="clock" size={18} label={text.remind} onClick={() => openDialog({ kind: "remind", message: message() })} />}
        >
          <Show when={dueMs(props.one)}>
            {(at) => <span class={styles.note}>{(isFuture(at()) ? text.dueAt : text.wasDue)({ time: stamp(at(), today()) })}</span>}
          </Show>
        </MessageRow>
      )}
    </Show>
  );
}

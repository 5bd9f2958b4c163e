// Messages that the person saved for later, with their reminders.
import { For, type JSX, Show } from "solid-js";
import { createResource } from "../../../ui/loading/resource.ts";
import { loadSaved, unsave } from "../../../actions/messages/saved.ts";
import { stamp } from "../../../core/time/time.ts";
import { later } from "../../../i18n/later.ts";
import { type SavedMessage, saved } from "../../../store/messages/saved.ts";
import { isFuture, today } from "../../../store/time/clock.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { keepFresh } from "../../messages/keepFresh.ts";
import { openDialog } from "../../shell/dialogs.ts";
import { jumpTo } from "../../messages/jump.ts";
import panel from "../../shell/Panel.module.css";
import { CardFoot, Loading, MessageCard, Nothing } from "../../shell/Panel.tsx";
import styles from "./Inbox.module.css";
import { whereIs } from "./unreadChannels.ts";
import { LoadError } from "../../../ui/loading/LoadError.tsx";

const text = later.inbox;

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
  return (
    <div class={panel.list} tabindex="0" role="group" aria-label={text.saved}>
      <LoadError of={load}>
        <Show when={saved.list} fallback={<Loading />}>
          {(list) => (
            <For each={list()} fallback={<Nothing icon="bookmark">{text.noSaved}</Nothing>}>
              {(one) => <Entry one={one} />}
            </For>
          )}
        </Show>
      </LoadError>
    </div>
  );
}

function Entry(props: { one: SavedMessage }): JSX.Element {
  const data = () => props.one.save_data;
  const due = () => (data().due_at ? Date.parse(data().due_at as string) : null);
  const Due = () => (
    <Show when={due()}>
      {(at) => <p class="small soft">{(isFuture(at()) ? text.dueAt : text.wasDue)({ time: stamp(at(), today()) })}</p>}
    </Show>
  );
  const Remove = () => (
    <Button kind={props.one.message ? "quiet" : "plain"} onClick={() => void attempt(() => unsave(data().channel_id, data().message_id))}>
      {text.remove}
    </Button>
  );
  return (
    <Show
      when={props.one.message}
      fallback={
        <article class={styles.card}>
          <p class="soft">{text.lost}</p>
          <CardFoot>
            <Remove />
          </CardFoot>
        </article>
      }
    >
      {(message) => (
        <MessageCard message={message()} where={whereIs(data().channel_id)}>
          <Due />
          <CardFoot>
            <Button onClick={() => jumpTo(message())}>{text.jump}</Button>
            <Remove />
            <span class="grow" />
            <IconButton icon="clock" label={text.remind} onClick={() => openDialog({ kind: "remind", message: message() })} />
          </CardFoot>
        </MessageCard>
      )}
    </Show>
  );
}

// The page "Undo": everything deleted that can be restored, and the actions of one moderator.
import { createSignal, For, type JSX, Show } from "solid-js";
import { createResource } from "../../ui/loading/resource.ts";
import { eraseAction, listActions, undoActions } from "../../actions/moderation/undo.ts";
import { createdMs } from "../../core/api/snowflake.ts";
import { stamp, stampWithin } from "../../core/time/time.ts";
import type { Id } from "../../core/api/types.ts";
import { type Action, type Effect, isBlocked } from "../../core/moderation/undo.ts";
import { undo as text } from "../../i18n/undo.ts";
import { PersonName } from "../../parts/moderation/members/PersonName.tsx";
import { confirm } from "../../parts/shell/dialogs.ts";
import { span } from "../../parts/shell/durations.ts";
import { mayIn } from "../../store/guilds/channels.ts";
import { guilds, nameIn } from "../../store/guilds/guilds.ts";
import { myId } from "../../store/users/session.ts";
import { today } from "../../store/time/clock.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { Choice } from "../../ui/Field.tsx";
import { attempt, say } from "../../ui/toast.tsx";
import settings from "../settings/Settings.module.css";
import styles from "./Undo.module.css";
import { UndoEffects } from "./UndoEffects.tsx";
import { UndoModerator } from "./UndoModerator.tsx";
import { inOrder, sentenceOf } from "./undoWords.ts";
import { LoadError } from "../../ui/loading/LoadError.tsx";
import { createEntrySignal } from "../../ui/history/entries.ts";

/** Deletions that are shown at first, and with each "Show more". */
const PAGE = 50;
const MOST = 1000;

export default function Undo(props: { guildId: Id }): JSX.Element {
  const [view, setView] = createEntrySignal<"deleted" | "moderator">("undo.view", "deleted");
  /** Without the audit log, people see their own actions only. */
  const only = () => (mayIn(props.guildId, "VIEW_AUDIT_LOG") ? undefined : myId());
  return (
    <div class={settings.section}>
      <h1>{text.title}</h1>
      <Choice plain label={text.view} value={view()} onChange={setView} options={[["deleted", text.deleted.tab], ["moderator", text.moderator.tab]]} />
      <Show when={view() === "deleted"} fallback={<UndoModerator guildId={props.guildId} only={only()} />}>
        <Deleted guildId={props.guildId} only={only()} />
      </Show>
    </div>
  );
}

function Deleted(props: { guildId: Id; only?: Id }): JSX.Element {
  const words = text.deleted;
  const [part, setPart] = createSignal<{ limit: number; before?: Id | null }>({ limit: PAGE });
  const [page, { refetch }] = createResource(
    () => ({ guildId: props.guildId, user_id: props.only, ...part() }),
    ({ guildId, ...query }) => listActions(guildId, { ...query, deleted: true }),
  );
  const shown = () => (page.error ? undefined : page.latest);
  const more = () => setPart(part().limit < MOST ? { ...part(), limit: part().limit + PAGE } : { limit: PAGE, before: shown()?.before });
  const [busy, setBusy] = createSignal<Id>();
  let list!: HTMLUListElement;
  const restore = async (action: Action) => {
    const { undone, left } = await undoActions(props.guildId, [action.id]);
    const why = left[0]?.effects.find(({ outlook }) => outlook !== "ready" && outlook !== "done")?.outlook;
    if (why && why !== "ready" && !undone.length) say(text.outlooks[why], true);
    else say(left.length ? words.partly : words.restored);
  };
  const run = async (action: Action) => {
    setBusy(action.id);
    await attempt(() => restore(action));
    await refetch();
    setBusy();
    // The button is gone with its row.
    list.focus({ preventScroll: true });
  };
  const ask = (action: Action) => {
    const letsIn = action.effects.some(({ kind, outlook }) => (kind === "banned" || kind === "removed") && outlook === "ready");
    if (!letsIn) return void run(action);
    const title = words.letIn.title({ name: nameIn(props.guildId, action.target_id ?? "") });
    confirm({ title, text: words.letIn.text, action: words.restore, harmless: true, run: () => run(action) });
  };
  const erase = (action: Action) =>
    confirm({
      title: words.question,
      text: words.consequence({ what: sentenceOf(inOrder(action)[0] as Effect, props.guildId) }),
      action: words.erase,
      run: () => eraseAction(props.guildId, action.id).then(() => refetch()),
    });
  return (
    <>
      <Show when={shown()}>{(found) => <p class="soft">{words.intro({ time: span(found().keep_seconds) })}</p>}</Show>
      <LoadError of={page} />
      <ul ref={list} class={styles.actions} tabindex="-1" aria-label={words.tab} aria-busy={page.loading}>
        <For each={shown()?.actions} fallback={page.error ? undefined : <li class="soft">{page.loading ? "…" : words.none}</li>}>
          {(action) => (
            <li>
              <UndoEffects action={action} guildId={props.guildId} id={`action-${action.id}`}>
                <p class="soft small">
                  {words.by({
                    name: action.user_id ? <PersonName guildId={props.guildId} id={action.user_id} /> : action.effects[0]?.key === "closed" ? text.automatic : text.operator,
                    when: stamp(createdMs(action.id), today()),
                    until: stampWithin(Date.parse(action.expires_at), today()),
                  })}
                </p>
              </UndoEffects>
              <div class={styles.buttons}>
                <Button aria-describedby={`action-${action.id}`} busy={busy() === action.id} disabled={isBlocked(action)} onClick={() => ask(action)}>
                  {words.restore}
                </Button>
                <Show when={guilds[props.guildId]?.owner_id === myId()}>
                  <IconButton icon="trash" label={words.erase} aria-describedby={`action-${action.id}`} onClick={() => erase(action)} />
                </Show>
              </div>
            </li>
          )}
        </For>
      </ul>
      <Show when={shown()?.before}>
        <div>
          <Button data-more busy={page.loading} onClick={more}>
            {text.more}
          </Button>
        </div>
      </Show>
    </>
  );
}

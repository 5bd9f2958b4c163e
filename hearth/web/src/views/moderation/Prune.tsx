// Remove members who have been away. Their names are shown first.
import { createSignal, For, type JSX, Show } from "solid-js";
import { listPrunable, prune } from "../../actions/moderation/desk.ts";
import type { Id } from "../../core/api/types.ts";
import { desk } from "../../i18n/desk.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { isBelowMe } from "../../parts/moderation/members/rights.ts";
import { span } from "../../parts/shell/durations.ts";
import { nameIn, rolesOf } from "../../store/guilds/guilds.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { TextField } from "../../ui/Field.tsx";
import { attempt, say } from "../../ui/toast.tsx";
import styles from "./Members.module.css";
import { createRoster } from "./roster.ts";
import { RosterList } from "./RosterList.tsx";
import { Presets } from "../../ui/fields/Presets.tsx";

const text = desk.prune;

const DAYS: [string, string][] = [1, 7, 14, 30].map((days) => [String(days), span(days * 86_400)]);

export function Prune(props: { guildId: Id; onClose: () => void; onDone: () => void }): JSX.Element {
  const [days, setDays] = createSignal(30);
  const [included, setIncluded] = createSignal<Id[]>([]);
  const [reason, setReason] = createSignal("");
  const [busy, setBusy] = createSignal(false);
  const query = () => ({ days: days(), include_roles: included() });
  const roster = createRoster(query, (asked) => listPrunable(props.guildId, asked));
  const { state } = roster;
  const roles = () => rolesOf(props.guildId).filter((role) => role.id !== props.guildId && !role.managed && isBelowMe(props.guildId, role));
  const remove = async () => {
    const { guildId } = props;
    // More people become inactive while the dialog is open.
    if ((await listPrunable(guildId, { ...query(), limit: 1 })).total > state.total) {
      roster.reload();
      return say(text.grown, true);
    }
    say(text.done({ count: await prune(guildId, days(), included(), reason()) }));
    props.onClose();
  };
  const run = async () => {
    setBusy(true);
    await attempt(remove);
    setBusy(false);
    props.onDone();
  };
  return (
    <Dialog
      wide
      cancel
      title={text.title}
      intro={text.intro}
      onClose={props.onClose}
      actions={
        // Enter in a field removes nobody, and the button waits for the names.
        <Button kind="bad" busy={busy()} disabled={state.busy || !state.total} onClick={() => void run()}>
          {text.action({ count: state.total })}
        </Button>
      }
    >
      <div class={styles.filters}>
        <Presets label={text.days} value={String(days())} options={DAYS} onChange={(value) => setDays(Number(value))} />
        <div class={styles.search}>
          <TextField label={dialogs.moderate.reason} hint={dialogs.moderate.privateReasonHint} maxlength="512" value={reason()} onInput={(event) => setReason(event.currentTarget.value)} />
        </div>
      </div>
      <Show when={roles().length}>
        <fieldset class={styles.roles}>
          <legend>{text.roles}</legend>
          <For each={roles()}>
            {({ id, name }) => (
              <label>
                <input type="checkbox" checked={included().includes(id)} onChange={(event) => setIncluded(event.currentTarget.checked ? [...included(), id] : included().filter((one) => one !== id))} />
                {name}
              </label>
            )}
          </For>
          <p class="soft small">{text.rolesHint}</p>
        </fieldset>
      </Show>
      <div class={styles.list}>
        <p class={styles.head} role="status">
          <b class={styles.count}>{state.total ? text.count({ count: state.total }) : state.busy || state.fault ? "…" : text.none}</b>
        </p>
        <RosterList guildId={props.guildId} roster={roster} name={(id) => <b>{nameIn(props.guildId, id)}</b>} />
      </div>
    </Dialog>
  );
}

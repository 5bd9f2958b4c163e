// The audit log of a community: who changed what, when and why. It can be filtered by person and action.
import { createEffect, createSignal, For, type JSX, on, Show } from "solid-js";
import { meetThread } from "../../actions/threads/meeting.ts";
import { AUDIT_PAGE, readAudit } from "../../actions/moderation/audit.ts";
import { reasonOf } from "../../core/api/refusal.ts";
import { compare, createdMs } from "../../core/api/snowflake.ts";
import { stamp } from "../../core/time/time.ts";
import type { AuditEntry, Id } from "../../core/api/types.ts";
import { audit as text } from "../../i18n/audit.ts";
import { withNames } from "../../parts/moderation/reports/quoted.ts";
import { lastAudit } from "../../store/moderation/audit.ts";
import { guilds, members, nameIn } from "../../store/guilds/guilds.ts";
import { today } from "../../store/time/clock.ts";
import { users } from "../../store/users/users.ts";
import { ACTIONS, deedOf, linesOf, systemActorOf, threadIn } from "../../parts/moderation/auditWords.ts";
import { PersonName } from "../../parts/moderation/members/PersonName.tsx";
import { Face } from "../../parts/users/Face.tsx";
import { Button, IconButton } from "../../ui/Button.tsx";
import { SelectField } from "../../ui/Field.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { attempt } from "../../ui/toast.tsx";
import { createLoadReporter } from "../../ui/loading/failures.ts";
import styles from "../settings/Settings.module.css";
import own from "./AuditLog.module.css";
import { createEntrySignal, UNVISITED } from "../../ui/history/entries.ts";
import { navigate } from "../../ui/router.ts";

const WEBHOOK_CHANGED = 51;

export default function AuditLog(props: { guildId: Id }): JSX.Element {
  const [who, setWho] = createEntrySignal("audit.who", "");
  const [what, setWhat] = createEntrySignal("audit.what", "");
  const [entries, setEntries] = createSignal<AuditEntry[]>([]);
  // People in loaded entries stay in the filter, also while it shows one of them only.
  const [doers, setDoers] = createSignal<Id[]>([]);
  const [more, setMore] = createSignal(false);
  const [busy, setBusy] = createSignal(true);
  const [fault, setFault] = createSignal("");
  const fits = (one: AuditEntry) => (!who() || one.user_id === who()) && (!what() || String(one.action_type) === what());
  const note = (some: AuditEntry[]) => setDoers([...new Set([...doers(), ...some.flatMap((one) => one.user_id ?? [])])]);
  const report = createLoadReporter();
  let run = 0;
  const load = async (before?: Id) => {
    run += 1;
    const mine = run;
    setBusy(true);
    setFault("");
    try {
      const page = await readAudit(props.guildId, { user_id: who() || undefined, action_type: what() || undefined, before });
      if (mine !== run) return;
      // Entries that arrived while the page was loading stay above it.
      const told = entries().filter((one) => fits(one) && compare(one.id, page[0]?.id ?? "0") > 0);
      setEntries(before ? [...entries(), ...page] : [...told, ...page]);
      note(page);
      report();
      setMore(page.length === AUDIT_PAGE);
    } catch (error) {
      if (mine === run) setFault(reasonOf(error));
      if (mine === run) report(error, () => mine === run && load(before));
    }
    if (mine === run) setBusy(false);
  };
  createEffect(on([() => props.guildId, who, what], () => void load()));
  createEffect(
    on(
      lastAudit,
      (entry) => {
        if (entry?.guild_id !== props.guildId) return;
        note([entry]);
        if (fits(entry) && !entries().some((one) => one.id === entry.id)) setEntries([entry, ...entries()]);
        // A page of entries brings the names of its people and webhooks.
        const ids = [entry.user_id, entry.action_type === WEBHOOK_CHANGED && entry.target_id];
        if (ids.some((id) => id && !users[id])) void attempt(() => readAudit(props.guildId, { user_id: entry.user_id ?? undefined }));
      },
      { defer: true },
    ),
  );
  const openRevert = () => {
    const view = { "undo.view": "moderator", "undo.person": who(), "undo.period": "86400" };
    navigate(`/settings/guild/${props.guildId}/undo`, { view: { ...UNVISITED, ...view } });
  };
  const called = (id: Id) => nameIn(props.guildId, id);
  const people = (): [string, string][] => {
    const known = guilds[props.guildId]?.large ? [] : Object.keys(members[props.guildId] ?? {});
    const all = [...new Set([...doers(), ...known, ...(who() ? [who()] : [])])].map((id): [string, string] => [id, called(id)]);
    return [["", text.everyone], ...all.sort((a, b) => a[1].localeCompare(b[1]))];
  };
  return (
    <div class={styles.section}>
      <h1>{text.title}</h1>
      <div class={own.filters}>
        <SelectField label={text.who} options={people()} value={who()} onChange={(event) => setWho(event.currentTarget.value)} />
        <SelectField label={text.what} options={[["", text.everything], ...ACTIONS]} value={what()} onChange={(event) => setWhat(event.currentTarget.value)} />
      </div>
      <Show when={who()}>
        <div>
          <Button onClick={openRevert}>{text.revert({ name: called(who()) })}</Button>
        </div>
      </Show>
      <Show when={fault()}>
        <p class="bad" role="alert">
          {fault()}
        </p>
      </Show>
      <ul class={own.entries} aria-busy={busy()}>
        <For
          each={entries()}
          fallback={
            <Show when={!fault()}>
              <li class="soft">{busy() ? "…" : text.none}</li>
            </Show>
          }
        >
          {(entry) => <Entry entry={entry} guildId={props.guildId} />}
        </For>
      </ul>
      <Show when={more()}>
        <div>
          <Button data-more busy={busy()} onClick={() => void load(entries().at(-1)?.id)}>
            {text.older}
          </Button>
        </div>
      </Show>
    </div>
  );
}

function Entry(props: { entry: AuditEntry; guildId: Id }): JSX.Element {
  meetThread(() => threadIn(props.entry));
  const [open, setOpen] = createSignal(false);
  const lines = () => linesOf(props.entry, props.guildId);
  const person = (id: Id) => <PersonName guildId={props.guildId} id={id} />;
  return (
    <li>
      {/* A click anywhere in the row opens it, and so does the click of its button. */}
      <div class={own.head} data-opens={lines().length ? "" : undefined} onClick={() => setOpen(!open())}>
        <Show when={props.entry.user_id} fallback={<Icon name="shield" size={32} />}>
          {(id) => <Face id={id()} guildId={props.guildId} size={32} />}
        </Show>
        <span class="grow">
          <span>{deedOf(props.entry, props.guildId, props.entry.user_id ? person(props.entry.user_id) : <b>{systemActorOf(props.entry)}</b>, person)}</span>
          <Show when={props.entry.reason}>{(reason) => <q class={own.reason}>{withNames(reason(), props.guildId)}</q>}</Show>
          <time class="soft small" datetime={new Date(createdMs(props.entry.id)).toISOString()}>
            {stamp(createdMs(props.entry.id), today())}
          </time>
        </span>
        <Show when={lines().length}>
          <IconButton icon="chevron" size={18} class={own.fold} label={text.details} aria-expanded={open()} />
        </Show>
      </div>
      <Show when={open() && lines().length}>
        <dl class={own.changes}>
          <For each={lines()}>
            {(line) => (
              <div>
                <dt>{line.what}</dt>
                <dd>
                  <Show when={line.was}>{(was) => <del>{withNames(was(), props.guildId)}</del>}</Show>
                  <Show when={line.was && line.is}>
                    <span class="unseen"> {text.became} </span>
                  </Show>
                  <Show when={line.is}>{(is) => <ins>{withNames(is(), props.guildId)}</ins>}</Show>
                </dd>
              </div>
            )}
          </For>
        </dl>
      </Show>
    </li>
  );
}

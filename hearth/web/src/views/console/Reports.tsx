// The reports and appeals of all communities, in the console.
import { createSignal, For, type JSX, Show } from "solid-js";
import { consoleCall } from "../../actions/console/console.ts";
import { type Appeal, type Case, keyOf, type Report } from "../../core/moderation/cases.ts";
import type { Id, User } from "../../core/api/types.ts";
import { cases } from "../../i18n/cases.ts";
import { consoleFrame } from "../../i18n/console.ts";
import { consoleCommunities } from "../../i18n/consoleCommunities.ts";
import { safety } from "../../i18n/safety.ts";
import own from "../../parts/moderation/reports/cases.module.css";
import { Button } from "../../ui/Button.tsx";
import { Choice, TextArea, TextField } from "../../ui/Field.tsx";
import { attempt, say } from "../../ui/toast.tsx";
import { CARDS_PER_STEP, State, timeOf } from "../moderation/Queue.tsx";
import { Context } from "../moderation/Reports.tsx";
import { BanDialog } from "./community/Bans.tsx";
import { askToDelete } from "./community/Messages.tsx";
import { GradualFor } from "../../ui/Gradual.tsx";
import { Buttons, createList, Empty, FormDialog, Link, Loaded, More, Page, steadily } from "./pieces.tsx";
import styles from "./shared.module.css";
import { Name, type Named } from "./shared.tsx";
import { protectText } from "../../ui/unsaved/forms.ts";
import { createEntrySignal } from "../../ui/history/entries.ts";

const text = consoleCommunities.reports;

type Placed<T> = T & { guild_name: string };
type Kind = "reports" | "appeals";

export default function Reports(): JSX.Element {
  const [kind, setKind] = createEntrySignal<Kind>("console.reports.kind", "reports");
  const [shown, setShown] = createEntrySignal<"open" | "decided">("console.reports.shown", "open");
  const [deleting, setDeleting] = createSignal(false);
  return (
    <Page title={consoleFrame.names.reports} intro={text.intro} actions={<Button onClick={() => setDeleting(true)}>{consoleCommunities.messages.byLink}</Button>}>
      <div class={styles.choices}>
        <Choice plain label={text.kind} value={kind()} options={[["reports", cases.reports.title], ["appeals", cases.appeals.title]]} onChange={setKind} />
        <Choice plain label={cases.queue.show} value={shown()} options={[["open", cases.queue.open], ["decided", cases.queue.decided]]} onChange={setShown} />
      </div>
      <Show when={kind()} keyed>
        {(now) => <Queue kind={now} decided={shown() === "decided"} />}
      </Show>
      <Show when={deleting()}>
        <DeleteByLink onClose={() => setDeleting(false)} />
      </Show>
    </Page>
  );
}

/** The appeals of one community. */
export function AppealsOf(props: { of: { id: Id } }): JSX.Element {
  const [shown, setShown] = createEntrySignal<"open" | "decided">("console.reports.shown", "open");
  return (
    <>
      <div class={styles.choices}>
        <Choice plain label={cases.queue.show} value={shown()} options={[["open", cases.queue.open], ["decided", cases.queue.decided]]} onChange={setShown} />
      </div>
      <Queue kind="appeals" guild={props.of.id} decided={shown() === "decided"} />
    </>
  );
}

/** Deletes a message without showing it, so this also works in private channels. */
function DeleteByLink(props: { onClose: () => void }): JSX.Element {
  const words = consoleCommunities.messages;
  const [link, setLink] = createSignal("");
  const linked = () => /\/channels\/(?:@me|\d+)\/(\d+)\/(\d+)/.exec(link());
  const run = () => consoleCall("delete_message_as_operator", { channel: linked()?.[1], message: linked()?.[2] }).then(() => say(words.deleted));
  return (
    <FormDialog bad title={words.byLink} intro={words.text} action={words.delete} waiting={!linked()} run={run} onClose={props.onClose}>
      <TextField label={words.messageLink} hint={words.messageLinkHint} error={link() && !linked() ? words.noMessage : undefined} inputmode="url" autocomplete="off" onInput={(event) => setLink(event.currentTarget.value.trim())} />
    </FormDialog>
  );
}

function Queue(props: { kind: Kind; decided: boolean; guild?: Id }): JSX.Element {
  const { kind } = props;
  const list = createList<Placed<Report | Appeal>>(`list_${kind}_as_operator`, kind, () => ({ decided: props.decided, guild: props.guild }), (last) => ({ before: last.id }));
  const rows = steadily(() => list.value() ?? []);
  return (
    <Loaded call={list}>
      {() => (
        <Show when={rows().length} fallback={<Empty>{props.decided ? cases.queue.noneDecided : cases[kind].none}</Empty>}>
          <ul class={`${own.cards} ${styles.cases}`}>
            <GradualFor each={rows()} step={CARDS_PER_STEP}>{(one) => <li class={own.card}>{"category" in one ? <Reported one={one} onChange={list.reload} /> : <Appealed one={one} onChange={list.reload} />}</li>}</GradualFor>
          </ul>
          <More list={list} />
        </Show>
      )}
    </Loaded>
  );
}

function Head(props: { one: Placed<Case>; title: JSX.Element; children: JSX.Element }): JSX.Element {
  return (
    <div class={own.head}>
      <div>
        <h2>
          {props.title} · {props.one.guild_id ? <Link to={`communities/${props.one.guild_id}`}>{props.one.guild_name}</Link> : safety.report.place}
        </h2>
        {props.children}
      </div>
      <State state={props.one.state} />
    </div>
  );
}

function Reported(props: { one: Placed<Report>; onChange: () => void }): JSX.Element {
  const { one } = props;
  const words = cases.reports;
  const [banning, setBanning] = createSignal(false);
  const name = one.user ? <Name of={one.user} /> : <b>{one.names[0]}</b>;
  const subject = () => {
    if (!one.guild_id) return safety.report.message({ name });
    return one.message_id ? words.ofMessage({ name, channel: `#${one.channel_name}` }) : words.ofPerson({ name });
  };
  const fault = one.category === "automod_fault";
  return (
    <>
      <Head one={one} title={one.category === "automod_fault" ? words.fault.title({ name: one.names[0] ?? "" }) : cases.categories[keyOf(one.category)]}>
        <Show when={!fault}>
          <p>{subject()}</p>
        </Show>
        <p class="soft small">{words.by({ name: one.reporter ? <Name of={one.reporter} /> : text.server, time: timeOf(one.created_at) })}</p>
      </Head>
      <Show when={one.comment}>
        <p class={own.quoted}>{one.comment}</p>
      </Show>
      <Show when={!fault}>
        <Context one={one} />
        <div class={own.measures}>
          <Show when={one.message_id && one.channel_id}>
            <Button kind="quiet" icon="trash" onClick={() => askToDelete(one.channel_id as string, one.message_id as string, one.names[0] ?? "")}>
              {cases.measures.delete}
            </Button>
          </Show>
          <Show when={one.guild_id && one.user && !(one.user as Named).imported}>
            <Button kind="quiet" icon="ban" onClick={() => setBanning(true)}>
              {cases.measures.ban}
            </Button>
          </Show>
        </div>
      </Show>
      <Decision one={one} kind="report" label={words.answer} choices={[["actioned", words.actioned], ["dismissed", words.dismiss]]} onChange={props.onChange} />
      <Show when={banning()}>
        <BanDialog guild={one.guild_id} user={one.user ?? undefined} onClose={() => setBanning(false)} />
      </Show>
    </>
  );
}

function Appealed(props: { one: Placed<Appeal>; onChange: () => void }): JSX.Element {
  const { one } = props;
  const words = cases.appeals;
  const accept: [Case["state"], string] = ["accepted", words.accept];
  return (
    <>
      <Head one={one} title={<Name of={one.user} />}>
        <p class="soft small">{words.appealed({ time: timeOf(one.created_at) })}</p>
      </Head>
      <Show when={one.ban_reason}>{(reason) => <p>{cases.mine.reason({ reason: reason() })}</p>}</Show>
      <p class={own.quoted} dir="auto">
        {one.text}
      </p>
      {/* An operator can overrule moderators who have denied an appeal. */}
      <Decision one={one} kind="appeal" label={words.answer} again={one.state === "denied"} choices={one.state === "open" ? [accept, ["denied", words.deny]] : [accept]} onChange={props.onChange} />
    </>
  );
}

/** The outcome of a case, and the answer and buttons that decide it. */
function Decision(props: { one: Case & { moderator: User | null }; kind: "report" | "appeal"; label: string; again?: boolean; choices: [Case["state"], string][]; onChange: () => void }): JSX.Element {
  const { one, kind } = props;
  const [answer, setAnswer] = createSignal("");
  protectText(() => Boolean(answer().trim()) && answer().trim() !== one.answer && (one.state === "open" || Boolean(props.again)));
  const choose = (state: Case["state"]) => attempt(() => consoleCall(`decide_${kind}_as_operator`, { [kind]: one.id, state, answer: answer() }).then(() => say(cases.queue.told))).then((done) => done && props.onChange());
  return (
    <div class={own.decision}>
      <Show when={one.decided_at}>{(at) => <p class="soft small">{cases.queue.decidedBy({ name: one.moderator?.username ?? cases.queue.operator, time: timeOf(at()) })}</p>}</Show>
      <Show when={one.answer}>
        <p class={own.quoted}>{one.answer}</p>
      </Show>
      <Show when={one.state === "open" || props.again}>
        <TextArea label={props.label} rows="1" maxlength="1000" onInput={(event) => setAnswer(event.currentTarget.value)} />
        <Buttons>
          <For each={props.choices}>{([state, words]) => <Button onClick={() => void choose(state)}>{words}</Button>}</For>
        </Buttons>
      </Show>
    </div>
  );
}

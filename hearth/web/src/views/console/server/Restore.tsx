// Restores: the place and the key of a backup, the test of the key, and the confirmation.
import { createEffect, createMemo, createSignal, For, type JSX, on, Show } from "solid-js";
import { consoleCall } from "../../../actions/console/console.ts";
import { Refusal } from "../../../core/api/refusal.ts";
import { splitTokens } from "../../../core/text/lists.ts";
import { full, stamp } from "../../../core/time/time.ts";
import { common } from "../../../i18n/common.ts";
import { consoleRestore as text } from "../../../i18n/consoleRestore.ts";
import { consoleServer } from "../../../i18n/consoleServer.ts";
import { consoleSettings } from "../../../i18n/consoleSettings.ts";
import { restoringIs } from "../../../store/console/restoring.ts";
import { today } from "../../../store/time/clock.ts";
import { Button } from "../../../ui/Button.tsx";
import { Choice, SelectField, TextField } from "../../../ui/Field.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { Buttons, FormDialog, Part } from "../pieces.tsx";
import { ConfirmLoss, WentBack } from "./goingBack.tsx";
import { ACCESS, type Kind, KINDS } from "./places.ts";
import styles from "./server.module.css";
import type { Backup, Prepared, Server, ServerState, Step, Task } from "./state.ts";
import { Command, Findings, moment, Notice, Said } from "./tasks.tsx";

const backups = consoleServer.backups;

/** Maximum size of a key file that is read. */
const KEY_BYTES = 16_384;

const LOOK_MS = 500;

/** Time for which the dialog waits for a task, so that a wrong key can be corrected in it. */
const KEY_MS = 6000;

/** The steps whose newest result the page shows. */
const SHOWN = ["test_key", "prepare", "restore", "discard", "delete_kept"] as const;

type Place = Record<string, string | string[]>;

/** The backups to choose from, and what happens to the chosen one. An empty `place` is the server's own. */
interface Choosing {
  step: "test_key" | "prepare";
  found: Backup[];
  place: Place;
  /** Whether the backups are local ones, which need no key. */
  isLocal?: boolean;
}

/** Start a step, and wait for its end or for `waitMs`. Return its value, or throw its problem. `isCancelled` ends the step. */
async function run(step: Step, more: object, waitMs = Infinity, isCancelled = () => false): Promise<unknown> {
  let task: Task | undefined = await consoleCall<Task>("start_recovery", { step, ...more });
  for (let waited = 0; task && !task.ended_at && waited < waitMs && !isCancelled(); waited += LOOK_MS) {
    await new Promise((done) => setTimeout(done, LOOK_MS));
    task = (await consoleCall<ServerState>("show_server")).tasks[step];
  }
  // After the end of a test, `discard` would hit a backup that was fetched earlier.
  if (isCancelled()) return step === "prepare" || !task?.ended_at ? attempt(() => consoleCall("start_recovery", { step: "discard" })) : undefined;
  const problem = task?.findings.find((one) => one.state === "trouble");
  if (!task || problem) throw new Refusal(400, 0, problem ? `${problem.text} ${problem.todo}` : consoleServer.away);
  return task.value;
}

const find = (place: Place) => run("find", { place }) as Promise<Backup[]>;

/** `command` restores in a terminal. With `fixed`, the settings file decides the place. */
export function Restore(props: { server: Server; state: ServerState; command: string; fixed: boolean }): JSX.Element {
  const [choosing, setChoosing] = createSignal<Choosing>();
  const [asksPlace, setAsksPlace] = createSignal(false);
  const [finding, setFinding] = createSignal<Choosing["step"]>();
  const recovery = () => props.state.machine.recovery;
  const hasPlace = () => props.state.machine.backups.place !== null;
  const local = () => props.state.machine.backups.local ?? [];
  const isFetching = () => [props.state.tasks.test_key, props.state.tasks.prepare].some((task) => task?.ended_at === null);
  const isRestoring = () => props.state.tasks.restore?.ended_at === null;
  createEffect(() => restoringIs(isRestoring()));
  const newest = () => SHOWN.flatMap((step) => (props.state.tasks[step] ? [{ step, ...props.state.tasks[step] }] : [])).sort((a, b) => b.started_at.localeCompare(a.started_at))[0];
  const words = () => {
    const task = newest();
    if (!task) return "";
    const own = text.steps[task.step];
    if (!task.ended_at) return own.running;
    const time = moment(task.ended_at);
    if (task.findings.some((one) => one.state === "trouble")) return own.failed({ time });
    // A fetched backup speaks for itself, and a restore that succeeds ends the process.
    return "done" in own ? own.done({ time }) : "";
  };
  let result!: HTMLDivElement;
  let hasActed = false;
  /** Move the focus to the result, once the dialog has closed. */
  const follow = () => {
    hasActed = true;
    setTimeout(() => result.focus());
  };
  // The button with the focus can vanish at the end of a step.
  const progress = createMemo(() => `${newest()?.started_at} ${newest()?.ended_at}`);
  createEffect(on(progress, () => hasActed && document.activeElement === document.body && follow()));
  const server: Server = { ...props.server, recover: (step, more) => props.server.recover(step, more).then(follow) };
  const choose = (step: Choosing["step"]) => {
    setFinding(step);
    void attempt(async () => setChoosing({ step, found: await find({}), place: {} })).then(() => setFinding(undefined));
  };
  return (
    <Part title={text.title} intro={recovery().obstacle ? undefined : hasPlace() ? text.intro : local().length ? text.introLocal : text.introNew}>
      <Buttons>
        <Show when={hasPlace()}>
          <Button icon="key" disabled={isRestoring()} busy={finding() === "test_key"} onClick={() => choose("test_key")}>
            {text.test}
          </Button>
        </Show>
        <Show when={hasPlace() && !recovery().obstacle}>
          <Button disabled={isRestoring()} busy={finding() === "prepare"} onClick={() => choose("prepare")}>
            {text.restore}
          </Button>
        </Show>
        <Show when={local().length && !recovery().obstacle}>
          <Button disabled={isRestoring()} onClick={() => setChoosing({ step: "prepare", found: local(), place: {}, isLocal: true })}>
            {text.restoreLocal}
          </Button>
        </Show>
        <Show when={!props.fixed && !recovery().obstacle}>
          <Button disabled={isRestoring()} onClick={() => setAsksPlace(true)}>
            {hasPlace() || local().length ? text.elsewhere : text.earlier}
          </Button>
        </Show>
      </Buttons>
      <div ref={result} class={styles.outcome} role="group" aria-label={text.steps.label} tabindex="-1" data-idle={words() || recovery().prepared ? undefined : ""}>
        <p role="status" classList={{ unseen: !words() }}>
          <b>{words()}</b>
        </p>
        <Findings server={server} findings={newest()?.findings ?? []} />
        <Show when={isFetching()}>
          <Buttons>
            <Button onClick={() => void attempt(() => server.recover("discard"))}>{common.cancel}</Button>
          </Buttons>
        </Show>
        <Show when={!isRestoring() && recovery().prepared}>{(prepared) => <Ready server={server} prepared={prepared()} />}</Show>
      </div>
      <WentBack server={server} state={props.state} of="backup" outdated={Boolean(newest())} />
      <Show when={recovery().obstacle}>
        {(obstacle) => (
          <>
            <Said text={obstacle()} />
            <Show when={local().length}>
              <p>{text.localSteps}</p>
              <Command text="hearth backups restore --newer OLD_FOLDER --data FOLDER" />
            </Show>
            <ol class={styles.steps}>
              <li>{backups.restore.install}</li>
              <li>
                {backups.restore.run}
                <Command text={props.command} />
              </li>
              <li>{backups.restore.start}</li>
            </ol>
          </>
        )}
      </Show>
      <Show when={asksPlace()}>
        <PlaceDialog hasPlace={hasPlace()} run={async (place) => setChoosing({ step: "prepare", found: await find(place), place })} onClose={() => setAsksPlace(false)} />
      </Show>
      <Show when={!asksPlace() && choosing()} keyed>
        {(one) => <KeyDialog server={props.server} choosing={one} onStarted={follow} onClose={() => setChoosing(undefined)} />}
      </Show>
    </Part>
  );
}

function PlaceDialog(props: { hasPlace: boolean; run: (place: Place) => Promise<unknown>; onClose: () => void }): JSX.Element {
  const [kind, setKind] = createSignal<Kind>("folder");
  const [typed, setTyped] = createSignal<Record<string, string>>({});
  const names = () => ["backups.place" as const, ...ACCESS[kind()]];
  const isSecret = (name: string) => /secret|password/.test(name);
  const place = (): Place => {
    const given = names().map((name) => [name, isSecret(name) ? (typed()[name] ?? "") : (typed()[name] ?? "").trim()] as const);
    return Object.fromEntries(given.filter(([, value]) => value).map(([name, value]) => [name, name === "backups.sftp_host_keys" ? splitTokens(value) : value]));
  };
  const hints = (): Record<string, string> => ({
    "backups.place": kind() === "folder" ? text.place.folder : backups.place.hints[kind()],
    "backups.s3_endpoint": consoleSettings.fields["backups.s3_endpoint"].hint,
    "backups.sftp_host_keys": text.place.hostKey,
  });
  return (
    <FormDialog title={text.place.title} intro={props.hasPlace ? text.place.intro : text.place.introNew} action={text.place.action} waiting={!place()["backups.place"]} run={() => props.run(place())} onClose={props.onClose}>
      <Choice label={backups.place.kind} value={kind()} options={KINDS.map((one) => [one, backups.place.kinds[one]])} onChange={setKind} />
      <For each={names()}>
        {(name) => (
          <TextField
            label={consoleSettings.fields[name].label}
            hint={hints()[name]}
            type={isSecret(name) ? "password" : "text"}
            autocomplete={isSecret(name) ? "new-password" : "off"}
            autocapitalize="off"
            spellcheck={false}
            autofocus={name === "backups.place"}
            value={typed()[name] ?? ""}
            onInput={(event) => setTyped({ ...typed(), [name]: event.currentTarget.value })}
          />
        )}
      </For>
    </FormDialog>
  );
}

function KeyDialog(props: { server: Server; choosing: Choosing; onStarted: () => void; onClose: () => void }): JSX.Element {
  const { step, found, place, isLocal } = props.choosing;
  const options = found.map((one): [string, string] => [one.name, stamp(Date.parse(one.made_at), today()) + (one.faults.length || one.archive_damaged ? ` (${backups.failed})` : "")]).reverse();
  const [backup, setBackup] = createSignal(options[0]?.[0] ?? "");
  const [key, setKey] = createSignal("");
  let input!: HTMLInputElement;
  let field: HTMLInputElement | undefined;
  const [running, setRunning] = createSignal(false);
  let closed = false;
  const start = async () => {
    const { server } = props;
    setRunning(true);
    try {
      await run(step, { backup: backup(), key: key(), place }, KEY_MS, () => closed);
      await server.reload();
      props.onStarted();
    } catch (error) {
      field?.focus();
      throw error;
    } finally {
      setRunning(false);
    }
  };
  const close = () => {
    if (closed) return;
    closed = true;
    props.onClose();
  };
  const read = async () => {
    const content = (await input.files?.[0]?.slice(0, KEY_BYTES).text()) ?? "";
    setKey(content.replace(/\s+/g, " "));
    input.value = "";
  };
  return (
    <FormDialog
      title={isLocal ? text.restoreLocal : step === "prepare" ? text.restore : text.test}
      intro={isLocal ? text.introLocal : text.key.intro}
      action={step === "prepare" ? text.key.fetch : text.key.test}
      waiting={!isLocal && !key().trim()}
      run={start}
      onClose={close}
    >
      <SelectField label={text.key.backup} value={backup()} options={options} onChange={(event) => setBackup(event.currentTarget.value)} />
      <Show when={!isLocal}>
      {/* No password field: browsers would offer to store the key as the account's password. */}
      <div class={styles.masked}>
        <TextField ref={(element) => (field = element)} label={text.key.label} hint={text.key.hint} autofocus autocomplete="off" autocapitalize="off" spellcheck={false} maxLength={KEY_BYTES} value={key()} onInput={(event) => setKey(event.currentTarget.value)} />
      </div>
      <Buttons>
        <input ref={input} class="unseen" type="file" tabindex="-1" aria-label={text.key.file} onChange={() => void attempt(read)} />
        <Button onClick={() => input.click()}>{text.key.file}</Button>
      </Buttons>
      </Show>
      <p role="status" classList={{ unseen: !running() }}>
        {running() ? text.steps[step].running : ""}
      </p>
    </FormDialog>
  );
}

function Ready(props: { server: Server; prepared: Prepared }): JSX.Element {
  // The ID of the preparation that the dialog asks about. Another operator can replace it meanwhile.
  const [asked, setAsked] = createSignal<string>();
  const time = () => full(Date.parse(props.prepared.made_at));
  const warnings = () => {
    const { other_server, new_place, operators, authors_return, damaged_files, damaged_messages } = props.prepared;
    const all = [
      other_server && text.ready.foreign,
      other_server && !new_place && text.ready.foreignPlace,
      text.ready.operators({ names: operators.join(", ") }),
      authors_return && text.ready.authors,
      props.prepared.has_retention_rules && text.ready.retention,
      damaged_files && text.ready.damaged({ count: damaged_files }),
      damaged_messages && text.ready.damagedMessages({ count: damaged_messages }),
    ];
    return all.filter((one) => typeof one === "string");
  };
  const afterwards = () => (props.prepared.new_place ? [text.confirm.logIn, text.confirm.takeOver] : [props.prepared.other_server ? text.confirm.logIn : text.confirm.mayLogIn]);
  const counts = () => props.prepared.counts;
  return (
    <Notice
      actions={
        <>
          <Button kind="bad" onClick={() => setAsked(props.prepared.id)}>
            {text.ready.action}
          </Button>
          <Button kind="quiet" onClick={() => void attempt(() => props.server.recover("discard", { preparation: props.prepared.id }))}>
            {text.ready.discard}
          </Button>
        </>
      }
    >
      <b>{text.ready.title({ time: time() })}</b>
      <p class="soft">{text.ready.contents({ messages: counts().messages, users: counts().users, files: counts().blobs })}</p>
      <For each={warnings()}>{(one) => <p>{one}</p>}</For>
      <p class="soft">{text.ready.lasts}</p>
      <Show when={asked() === props.prepared.id}>
        <ConfirmLoss title={text.confirm.title} action={text.confirm.action} since={time()} otherServer={props.prepared.other_server} more={warnings()} afterwards={afterwards()} run={() => props.server.recover("restore", { backup: props.prepared.backup, preparation: asked() })} onClose={() => setAsked(undefined)} />
      </Show>
    </Notice>
  );
}

// Pieces of the server's pages: alerts with their remedies, tasks with their results, and the restart.
import { For, type JSX, Show } from "solid-js";
import { consoleCall } from "../../../actions/console/console.ts";
import { ago, clockTime, full, stampWithin } from "../../../core/time/time.ts";
import { common } from "../../../i18n/common.ts";
import { consoleRestore } from "../../../i18n/consoleRestore.ts";
import { consoleServer as text } from "../../../i18n/consoleServer.ts";
import { serverAlerts } from "../../../i18n/serverAlerts.ts";
import { withLocalTimes } from "../../../parts/console/localTimes.ts";
import { takeOverWords } from "../../../parts/console/takeOver.ts";
import type { ServerAlert } from "../../../store/console/serverAlerts.ts";
import { today, now } from "../../../store/time/clock.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { copy } from "../../../ui/clipboard.ts";
import { Icon, type IconName } from "../../../ui/Icon.tsx";
import { navigate } from "../../../ui/router.ts";
import { attempt } from "../../../ui/toast.tsx";
import { ask, Buttons, Tag } from "../pieces.tsx";
import { ConfirmationButton } from "./Confirmation.tsx";
import { type Guide, hasForm, remediesOf, remediesOfCheck, type Remedy } from "./remedies.ts";
import styles from "./server.module.css";
import type { Finding, Server, Step, TaskName } from "./state.ts";

const TONES = { ok: "ok", warning: "warn", trouble: "bad" } as const;

/** Return a moment as part of a sentence: "today at 14:05". */
export const moment = (iso: string): string => stampWithin(Date.parse(iso), today());

/** A moment with its distance from now. */
export const Moment = (props: { at: string }): JSX.Element => (
  <time dateTime={props.at}>
    {full(Date.parse(props.at))} <span class="soft">({ago(Date.parse(props.at), now())})</span>
  </time>
);

const withCode = (words: string) => words.split("`").map((part, at) => (at % 2 ? <code>{part}</code> : part));

/** Sentences of the server, which are English and have commands between backticks. */
export const Said = (props: { text: string; soft?: boolean }): JSX.Element => (
  <p lang="en" class={styles.said} classList={{ soft: props.soft }}>
    {withCode(withLocalTimes(props.text))}
  </p>
);

/** Text for a terminal or a file, with a button that copies it. */
export const Command = (props: { text: string }): JSX.Element => (
  <div class={styles.command}>
    <code>{props.text}</code>
    <IconButton icon="copy" size={18} label={common.copy} onClick={() => void copy(props.text)} />
  </div>
);

/** A box that draws attention. */
export const Notice = (props: { children: JSX.Element; actions?: JSX.Element }): JSX.Element => (
  <div class={styles.notice}>
    <Icon name="warning" size={20} />
    <div>
      {props.children}
      <Buttons>{props.actions}</Buttons>
    </div>
  </div>
);

/** A button that starts a task. It stays enabled while the task runs, so that it keeps the focus. */
export function TaskButton(props: { server: Server; name: TaskName; icon?: IconName; primary?: boolean; question?: { title: string; text: string }; children: string }): JSX.Element {
  const isRunning = () => props.server.value()?.tasks[props.name]?.ended_at === null;
  const run = () => props.server.start(props.name);
  const press = () => {
    if (isRunning()) return;
    if (props.question) ask({ title: props.question.title, text: props.question.text, action: props.children, harmless: true, run });
    else void attempt(run);
  };
  return (
    <Button class={styles.starter} kind={props.primary ? "primary" : "plain"} icon={props.icon} aria-disabled={isRunning()} onClick={press}>
      {props.children}
    </Button>
  );
}

/** The state of the newest of these tasks. With `verdict`, a task without findings says that all is well. */
export function TaskResult(props: { server: Server; names: (TaskName | Step)[]; verdict?: boolean; remedies?: boolean }): JSX.Element {
  const task = () => props.names.flatMap((name) => props.server.value()?.tasks[name] ?? []).sort((a, b) => b.started_at.localeCompare(a.started_at))[0];
  const all = () => task()?.findings ?? [];
  const bad = () => [...all().filter((one) => one.state === "trouble"), ...all().filter((one) => one.state === "warning")];
  const good = () => all().filter((one) => one.state === "ok");
  const words = () => {
    const { started_at, ended_at } = task() ?? {};
    if (!started_at) return "";
    if (!ended_at) return text.task.running({ time: clockTime(Date.parse(started_at)) });
    return `${text.task.ended({ time: moment(ended_at) })} ${props.verdict && !bad().length ? text.task.fine : ""}`;
  };
  return (
    <div class={styles.result} data-idle={task() ? undefined : ""}>
      <p class="soft" role="status">
        {words()}
      </p>
      <Findings server={props.server} findings={good().length > 1 ? bad() : all()} remedies={props.remedies} />
      <Show when={good().length > 1}>
        <details>
          <summary>{text.task.passed({ count: good().length })}</summary>
          <Findings server={props.server} findings={good()} />
        </details>
      </Show>
    </div>
  );
}

export function Findings(props: { server: Server; findings: Finding[]; remedies?: boolean }): JSX.Element {
  return (
    <Show when={props.findings.length}>
      <ul class={styles.findings}>
        <For each={props.findings}>
          {(one) => (
            <li>
              <div>
                <Tag tone={TONES[one.state]}>{text.task.states[one.state]}</Tag>
              </div>
              <div class="grow">
                <Said text={one.text} />
                <Show when={one.todo && !one.take_over && !(props.remedies && hasForm(one))}>
                  <Said text={one.todo} soft />
                </Show>
              </div>
              <Show when={props.remedies && one.state !== "ok"}>
                <For each={remediesOfCheck(one).filter((remedy) => fits(remedy, props.server))}>{(remedy) => <RemedyButton server={props.server} remedy={remedy} />}</For>
              </Show>
            </li>
          )}
        </For>
      </ul>
    </Show>
  );
}

function fits(remedy: Remedy, server: Server): boolean {
  const state = server.value();
  return !remedy.when || Boolean(state && remedy.when(state));
}

/** Show the steps of a guide, and offer to run the checks again. */
function showGuide(server: Server, { guide, manual }: Guide): void {
  const details = () => (
    <>
      <p class={styles.guide}>{withCode(text.guides[guide].text)}</p>
      <p class={`soft ${styles.said}`}>{text.guide.manual({ place: `docs/${manual}` })}</p>
    </>
  );
  ask({ title: text.guides[guide].title, text: text.guide.machine, details, action: text.guide.again, harmless: true, run: () => server.start("doctor") });
}

export function RemedyButton(props: { server: Server; remedy: Remedy; primary?: boolean }): JSX.Element {
  const shown = () => {
    const { remedy } = props;
    const words = text.remedies[remedy.words];
    if ("confirm" in remedy) return <ConfirmationButton server={props.server} subject={remedy.confirm} label={words} primary={props.primary} />;
    return "task" in remedy ? (
      <TaskButton server={props.server} name={remedy.task} primary={props.primary} question={remedy.task === "restart" ? text.restart : undefined}>
        {words}
      </TaskButton>
    ) : (
      <Button kind={props.primary ? "primary" : "plain"} onClick={() => ("guide" in remedy ? showGuide(props.server, remedy) : navigate(`/console/${remedy.page}`))}>
        {words}
      </Button>
    );
  };
  return <>{shown()}</>;
}

/** Whether only a take-over helps. If the backups are missing, a disk may just not be mounted. */
export const needsTakeOver = (alert: ServerAlert): boolean => !!alert.take_over && alert.take_over !== "backups_missing";

export const TakeOverButton = (props: { server: Server; alert: ServerAlert }): JSX.Element => (
  <TaskButton server={props.server} name="take_over" primary={needsTakeOver(props.alert)} question={text.backups.takeOver}>
    {text.backups.takeOver.action}
  </TaskButton>
);

/** The key of the alert that no backup has left the server's disk. */
export const OFFSITE_ALERT = "backup-offsite";

/** Ends the alert about the server's disk, because other tools make the backups. */
export function ExternalButton(props: { server: Server }): JSX.Element {
  const run = async () => {
    const { server } = props;
    await consoleCall("change_server_settings", { values: { "backups.external": true } });
    await consoleCall("delete_alert", { key: OFFSITE_ALERT });
    await server.reload();
  };
  return (
    <Button kind="quiet" onClick={() => ask({ ...text.backups.external, harmless: true, run })}>
      {text.backups.external.action}
    </Button>
  );
}

/** An alert with its remedies. `actions` replace them on the page that has them all. */
export function Alert(props: { server: Server; alert: ServerAlert; actions?: JSX.Element }): JSX.Element {
  const remedies = () => {
    return remediesOf(props.alert.key).filter((one) => (needsTakeOver(props.alert) ? "page" in one : fits(one, props.server)));
  };
  const tasks = (): TaskName[] => [...remedies().flatMap((one) => ("task" in one ? [one.task] : [])), ...(props.alert.take_over ? (["take_over"] as const) : [])];
  const clear = () => {
    const { key } = props.alert;
    const run = () => consoleCall("delete_alert", { key }).then(props.server.reload);
    ask({ title: text.alerts.clearTitle, text: text.alerts.clearText, action: text.alerts.clear, harmless: true, run });
  };
  const own = "actions" in props;
  const isPaused = () => props.alert.take_over === "other_copy" && props.server.value()?.machine.recovery.last?.settings_lost;
  const isRestored = () => {
    const last = props.server.value()?.machine.recovery.last;
    return props.alert.take_over === "other_copy" && last?.backup && !last.failure;
  };
  return (
    <Notice
      actions={
        <>
          <Show when={!own} fallback={props.actions}>
            <Show when={needsTakeOver(props.alert)}>
              <TakeOverButton server={props.server} alert={props.alert} />
            </Show>
            <For each={remedies()}>{(remedy, at) => <RemedyButton server={props.server} remedy={remedy} primary={at() === 0 && !needsTakeOver(props.alert)} />}</For>
            <Show when={props.alert.take_over === "backups_missing"}>
              <TakeOverButton server={props.server} alert={props.alert} />
            </Show>
          </Show>
          {/* That alert would return at once if it were only dismissed. */}
          <Show when={props.alert.key !== OFFSITE_ALERT} fallback={<ExternalButton server={props.server} />}>
            <Button kind="quiet" onClick={clear}>
              {text.alerts.clear}
            </Button>
          </Show>
        </>
      }
    >
      <Show
        when={takeOverWords(props.alert)}
        fallback={
          <>
            <b>
              <Said text={props.alert.text} />
            </b>
            <Said text={props.alert.remedy} soft />
          </>
        }
      >
        {(words) => (
          <>
            <b>{isRestored() ? serverAlerts.takeOver.restored : words().title}</b>
            <p class="soft">{isPaused() ? consoleRestore.last.settingsLost : words().text}</p>
          </>
        )}
      </Show>
      <p class="soft small">{text.alerts.since({ time: moment(props.alert.since) })}</p>
      <TaskResult server={props.server} names={own ? [] : tasks()} />
    </Notice>
  );
}

export const RestartButton = (props: { server: Server; primary?: boolean }): JSX.Element => (
  <TaskButton server={props.server} name="restart" primary={props.primary} question={text.restart}>
    {text.restart.action}
  </TaskButton>
);

/** Offers a restart while a setting waits for one. */
export function RestartNotice(props: { server: Server }): JSX.Element {
  const machine = () => props.server.value()?.machine;
  return (
    <Show when={machine()?.waiting.length}>
      <Notice actions={machine()?.cluster ? undefined : <RestartButton server={props.server} primary />}>
        <p>{machine()?.cluster ? text.restart.cluster : text.restart.waiting}</p>
        <TaskResult server={props.server} names={["restart"]} />
      </Notice>
    </Show>
  );
}

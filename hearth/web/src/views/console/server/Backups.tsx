// Backups: their list, their key, place and schedule, and how to restore one.
import { createEffect, createMemo, createSignal, For, type JSX, on, Show } from "solid-js";
import { consoleCall } from "../../../actions/console/console.ts";
import { bytes } from "../../../core/time/duration.ts";
import { stamp } from "../../../core/time/time.ts";
import { consoleFrame } from "../../../i18n/console.ts";
import { consoleServer } from "../../../i18n/consoleServer.ts";
import { today } from "../../../store/time/clock.ts";
import { Button } from "../../../ui/Button.tsx";
import { Choice, Switch } from "../../../ui/Field.tsx";
import { saveFile } from "../../../parts/shell/saveFile.ts";
import { attempt } from "../../../ui/toast.tsx";
import { ask, Buttons, FormDialog, Loaded, Page, Part, Table, Tag } from "../pieces.tsx";
import type { Name, Settings } from "./fields.ts";
import { ACCESS, type Kind, KINDS } from "./places.ts";
import { Restore } from "./Restore.tsx";
import { Restrictions } from "./Restrictions.tsx";
import { createSettings, SettingsForm, type StoredSettings } from "./SettingsForm.tsx";
import { type Backup, createServer, type Server, type ServerState } from "./state.ts";
import { Alert, Command, moment, needsTakeOver, TakeOverButton, TaskButton, TaskResult } from "./tasks.tsx";

const text = consoleServer.backups;

const KEY_FILE = "hearth-backups.key";

const RETENTION: Name[] = ["backups.test_days", "backups.keep_days", "backups.keep_weeks", "backups.keep_months"];

const kindOf = (settings: Settings): Kind => KINDS.find((kind) => String(settings["backups.place"].value).startsWith(`${kind}://`)) ?? "folder";
const hasKey = (settings: Settings) => (settings["backups.public_keys"].value as string[]).length > 0;

const hasList = ({ machine: { backups } }: ServerState) => Boolean(backups.place || backups.makes_local || backups.local?.length);

export default function Backups(): JSX.Element {
  const server = createServer();
  const settings = createSettings(server.reload);
  const canRestore = (now: Settings) => Boolean(now["backups.place"].value || server.value()?.machine.backups.local?.length);
  const scheduleNames = (now: Settings): Name[] => [
    "backups.at",
    ...(now["backups.place"].value ? RETENTION : []),
    // The alert's button turns this on, and the form is the way back.
    ...(now["backups.external"].stored ? (["backups.external"] as const) : []),
  ];
  // That button changes a setting outside of this page's forms.
  const isExternal = createMemo(() => server.value()?.machine.backups.external);
  createEffect(on(isExternal, (now, before) => now && before === false && void settings.reload()));
  const restore = (now: () => Settings) => (
    <Show when={server.value()}>{(state) => <Restore server={server} state={state()} command={restoreCommand(now())} fixed={now()["backups.place"].fixed} />}</Show>
  );
  return (
    <Page title={consoleFrame.names.backups} intro={text.intro}>
      {/* A restore restarts the server while this page is open, and brings a new list. */}
      <Show when={server.value()?.machine.started_at} keyed>
        {(_) => <Restrictions />}
      </Show>
      <Loaded call={server}>
        {(state) => (
          <Show when={hasList(state())}>
            <List server={server} state={state()} />
          </Show>
        )}
      </Loaded>
      <Show when={server.value()}>
        <Loaded call={settings}>
          {(now) => (
            <>
              <Show when={canRestore(now())}>{restore(now)}</Show>
              <Key settings={settings} now={now()} />
              <Show when={hasKey(now())} fallback={<Part title={text.place.title} intro={text.place.first} />}>
                <Place settings={settings} now={now()} />
              </Show>
              <Show when={!canRestore(now())}>{restore(now)}</Show>
              <SettingsForm settings={settings} title={text.schedule} names={scheduleNames(now())} />
            </>
          )}
        </Loaded>
      </Show>
    </Page>
  );
}

function List(props: { server: Server; state: ServerState }): JSX.Element {
  const backups = () => props.state.machine.backups;
  const local = () => backups().local ?? [];
  const intro = () => {
    const { running, next_at } = backups();
    return running ? text.running : next_at && text.next({ time: moment(next_at) });
  };
  return (
    <>
      <For each={props.state.alerts.filter((one) => one.key.startsWith("backup"))}>
        {(alert) => (
          <Alert
            server={props.server}
            alert={alert}
            actions={
              <Show when={alert.take_over}>
                <TakeOverButton server={props.server} alert={alert} />
              </Show>
            }
          />
        )}
      </For>
      <Part
        title={text.list}
        intro={intro()}
        actions={
          <Show when={backups().place ?? backups().makes_local}>
            <TaskButton server={props.server} name="backup" primary={!props.state.alerts.some(needsTakeOver)}>
              {consoleServer.remedies.backup}
            </TaskButton>
            <Show when={backups().place}>
              <TaskButton server={props.server} name="backup_test">
                {consoleServer.remedies.backupTest}
              </TaskButton>
            </Show>
          </Show>
        }
      >
        <TaskResult server={props.server} names={["backup", "backup_test", "take_over", "delete_backups"]} verdict />
        <Show when={backups().place}>
          <BackupTable label={text.list} rows={backups().kept} nothing={text.none} size={(one) => one.archive.size + one.file_bytes} />
        </Show>
        <Show when={backups().makes_local || local().length}>
          <p class="soft">{text.local.intro}</p>
          <BackupTable label={text.local.list} rows={local()} nothing={text.local.none} size={(one) => one.archive.size} />
        </Show>
        <Show when={local().length}>
          <Buttons>
            <Button kind="quiet" onClick={() => ask({ ...text.local.delete, run: () => props.server.start("delete_backups") })}>
              {text.local.delete.action}
            </Button>
          </Buttons>
        </Show>
      </Part>
    </>
  );
}

function BackupTable(props: { label: string; rows: Backup[]; nothing: string; size: (backup: Backup) => number }): JSX.Element {
  return (
    <Table
      label={props.label}
      rows={[...props.rows].reverse()}
      nothing={props.nothing}
      columns={[
        { title: text.made, cell: (one) => stamp(Date.parse(one.made_at), today()) },
        { title: text.name, cell: (one) => one.name },
        { title: text.result, cell: result },
        { title: text.size, number: true, cell: (one) => bytes(props.size(one)) },
      ]}
    />
  );
}

function result(backup: Backup): JSX.Element {
  if (backup.faults.length || backup.archive_damaged) return <Tag tone="bad">{text.failed}</Tag>;
  if (backup.damaged) return <Tag tone="warn">{text.incomplete}</Tag>;
  return backup.tested_at ? <Tag tone="ok">{text.passed}</Tag> : <Tag>{text.untested}</Tag>;
}

function Key(props: { settings: StoredSettings; now: Settings }): JSX.Element {
  const [pair, setPair] = createSignal<{ private_key: string; public_key: string }>();
  const [kept, setKept] = createSignal(false);
  const create = async () => {
    setKept(false);
    setPair(await consoleCall<ReturnType<typeof pair>>("create_backup_key"));
  };
  return (
    <>
      <SettingsForm
        kept
        settings={props.settings}
        title={text.key.title}
        intro={text.key.intro}
        names={["backups.public_keys"]}
        actions={
          <Show when={!props.now["backups.public_keys"].fixed}>
            <Button kind={hasKey(props.now) ? "plain" : "primary"} icon="key" onClick={() => void attempt(create)}>
              {hasKey(props.now) ? text.key.replace : text.key.create}
            </Button>
          </Show>
        }
      />
      <Show when={pair()} keyed>
        {({ private_key, public_key }) => (
          <FormDialog
            title={text.key.dialog}
            intro={text.key.once}
            action={text.key.use}
            waiting={!kept()}
            run={() => props.settings.change({ "backups.public_keys": [public_key] })}
            onClose={() => setPair(undefined)}
          >
            <Command text={private_key} />
            <Buttons>
              <Button autofocus icon="download" onClick={() => saveFile(new Blob([`# The private key for backups of Hearth.\n# public key: ${public_key}\n${private_key}\n`]), KEY_FILE)}>
                {text.key.download}
              </Button>
            </Buttons>
            <Switch label={text.key.kept} hint={hasKey(props.now) ? text.key.former : undefined} checked={kept()} onChange={setKept} />
          </FormDialog>
        )}
      </Show>
    </>
  );
}

function Place(props: { settings: StoredSettings; now: Settings }): JSX.Element {
  const [chosen, choose] = createSignal<Kind>();
  const kind = () => chosen() ?? kindOf(props.now);
  return (
    <SettingsForm
      settings={props.settings}
      title={text.place.title}
      intro={text.place.intro}
      resetText={text.place.reset}
      names={["backups.place", ...ACCESS[kind()]]}
      // The access to the place in use stays until its address changes too.
      dropped={(changed) => (changed.includes("backups.place") ? KINDS.filter((one) => one !== kind()).flatMap((one): Name[] => ACCESS[one]) : [])}
      hints={{ "backups.place": text.place.hints[kind()] }}
    >
      <Show when={!props.now["backups.place"].fixed}>
        <Choice label={text.place.kind} value={kind()} options={KINDS.map((one) => [one, text.place.kinds[one]])} onChange={choose} />
      </Show>
    </SettingsForm>
  );
}

/** Return the command that restores from the place in these settings. Secrets are left to fill in. */
function restoreCommand(settings: Settings): string {
  const quoted = (value: unknown) => `'${String(value).replaceAll("'", "'\\''")}'`;
  const variables = ACCESS[kindOf(settings)].flatMap((name) => {
    const { value, secret } = settings[name];
    return value && String(value) ? [`HEARTH_${name.replace(".", "_").toUpperCase()}=${quoted(secret ? "SECRET" : value)} \\\n`] : [];
  });
  return `${variables.join("")}hearth backups restore --place ${quoted(settings["backups.place"].value ?? "PLACE")} --key ${KEY_FILE} --data FOLDER`;
}

// Updates: the installed version, a newer release, its installation, and the way back.
import { createSignal, For, type JSX, Show } from "solid-js";
import { full, stamp } from "../../../core/time/time.ts";
import { consoleFrame } from "../../../i18n/console.ts";
import { consoleRestore } from "../../../i18n/consoleRestore.ts";
import { consoleServer } from "../../../i18n/consoleServer.ts";
import { today } from "../../../store/time/clock.ts";
import { Button } from "../../../ui/Button.tsx";
import { ask, Facts, Loaded, Page, Part, Tag } from "../pieces.tsx";
import { ConfirmLoss, WentBack } from "./goingBack.tsx";
import { createSettings, SettingsForm } from "./SettingsForm.tsx";
import { createServer, type Server, type ServerState } from "./state.ts";
import { Command, Notice, Said, TaskButton, TaskResult } from "./tasks.tsx";

const text = consoleServer.updates;

function factsOf({ version, machine: { updates } }: ServerState): [string, JSX.Element][] {
  const at = updates.looks && updates.looked_at;
  const newest = updates.newer ? <Tag tone="warn">{updates.newer}</Tag> : at && !updates.failure ? <Tag tone="ok">{text.current}</Tag> : <Tag>{text.unknown}</Tag>;
  const facts: [string, JSX.Element][] = [
    [text.installed, version],
    [text.commit, updates.commit ?? text.unknown],
    [text.dataFormat, updates.data_format ?? text.unknown],
    [text.newest, newest],
  ];
  return at ? [...facts, [text.looked, stamp(Date.parse(at), today())]] : facts;
}

export default function Updates(): JSX.Element {
  const server = createServer();
  const settings = createSettings(server.reload);
  const turnOn = (url: string) => ask({ title: text.turnOnTitle, text: text.turnOnText({ host: new URL(url).host }), action: text.turnOn, harmless: true, run: () => settings.change({ "updates.url": url }) });
  return (
    <Page title={consoleFrame.names.updates}>
      <Loaded call={server}>
        {(state) => {
          const updates = () => state().machine.updates;
          const buttons = () => (
            <Show when={updates().looks} fallback={<Show when={updates().suggested_url}>{(url) => <Button kind="primary" onClick={() => turnOn(url())}>{text.turnOn}</Button>}</Show>}>
              <Show when={updates().can_install && updates().newer}>
                {(version) => (
                  <TaskButton server={server} name="upgrade" icon="download" primary question={{ title: text.installTitle({ version: version() }), text: text.installText }}>
                    {text.install({ version: version() })}
                  </TaskButton>
                )}
              </Show>
              <TaskButton server={server} name="look">
                {text.look}
              </TaskButton>
            </Show>
          );
          return (
            <>
              <Part title={text.title} intro={updates().looks ? undefined : text.off} actions={buttons()}>
                <Facts facts={factsOf(state())} />
                <Show when={updates().failure}>
                  {(failure) => (
                    <Notice>
                      <Said text={failure()} />
                    </Notice>
                  )}
                </Show>
                <Show when={!updates().can_install}>
                  <div>
                    <p class="soft">{text.byHand}</p>
                    <Said text={updates().steps} />
                  </div>
                </Show>
                <TaskResult server={server} names={["upgrade"]} />
              </Part>
              <Show when={updates().notes?.length}>
                <Part title={text.notes}>
                  <For each={updates().notes}>{(note) => <Said text={note} />}</For>
                </Part>
              </Show>
              <Loaded call={settings}>{() => <SettingsForm settings={settings} title={text.notices} intro={text.noticesIntro} names={["updates.url"]} />}</Loaded>
              <GoBack server={server} state={state()} />
            </>
          );
        }}
      </Loaded>
    </Page>
  );
}

function GoBack(props: { server: Server; state: ServerState }): JSX.Element {
  const [asks, setAsks] = createSignal(false);
  const updates = () => props.state.machine.updates;
  const words = consoleRestore.rollback;
  // The version that the operator has seen. Another operator can upgrade while the dialog is open.
  let version = "";
  const title = () => words.title({ version });
  const run = () => props.server.recover("rollback", { version });
  const unsupported = () => {
    const names = updates().rollback_unsupported ?? [];
    return names.length ? [words.unsupported({ names: names.join(", ") })] : [];
  };
  const press = () => {
    version = updates().rollback_version ?? "";
    if (updates().rollback_since) setAsks(true);
    else ask({ title: title(), text: words.program, action: words.action, harmless: true, run });
  };
  return (
    <Show when={updates().rollback_version !== null || props.state.machine.recovery.last?.version}>
      <Part title={text.back.title} actions={updates().can_roll_back && <Button onClick={press}>{words.action}</Button>}>
        <Show when={updates().rollback_version !== null}>
          <Show when={updates().rollback_until} fallback={<p>{text.back.program({ version: updates().rollback_version ?? "" })}</p>}>
            {(until) => <p>{text.back.until({ time: full(Date.parse(until())) })}</p>}
          </Show>
          <Show when={!updates().can_roll_back}>
            <p class="soft">{text.back.how}</p>
            <Command text="hearth rollback" />
          </Show>
        </Show>
        <TaskResult server={props.server} names={["rollback"]} />
        <WentBack server={props.server} state={props.state} of="version" />
        <Show when={asks() && updates().rollback_since}>
          {(since) => <ConfirmLoss title={title()} action={words.action} since={full(Date.parse(since()))} more={unsupported()} run={run} onClose={() => setAsks(false)} />}
        </Show>
      </Part>
    </Show>
  );
}

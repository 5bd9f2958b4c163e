// Updates: the installed version, a newer release, its installation, and the way back.
import { type JSX, Show } from "solid-js";
import { full, stamp } from "../../../core/time.ts";
import { consoleFrame } from "../../../i18n/console.ts";
import { consoleServer } from "../../../i18n/consoleServer.ts";
import { Facts, Loaded, Page, Part, Tag } from "../pieces.tsx";
import { createSettings, SettingsForm } from "./SettingsForm.tsx";
import { createServer, type ServerState } from "./state.ts";
import { Command, Notice, Said, TaskButton, TaskResult } from "./tasks.tsx";

const text = consoleServer.updates;

function factsOf({ version, machine: { updates } }: ServerState): [string, JSX.Element][] {
  const at = updates.looks && updates.looked_at;
  const newest = updates.newer ? <Tag tone="warn">{updates.newer}</Tag> : at && !updates.failure ? <Tag tone="ok">{text.current}</Tag> : <Tag>{text.unknown}</Tag>;
  const facts: [string, JSX.Element][] = [[text.installed, version], [text.newest, newest]];
  return at ? [...facts, [text.looked, stamp(Date.parse(at), Date.now())]] : facts;
}

export default function Updates(): JSX.Element {
  const server = createServer();
  const settings = createSettings(server.reload);
  return (
    <Page title={consoleFrame.names.updates}>
      <Loaded call={server}>
        {(state) => {
          const updates = () => state().machine.updates;
          const buttons = () => (
            <Show when={updates().looks}>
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
              <Loaded call={settings}>{() => <SettingsForm settings={settings} title={text.notices} intro={text.noticesIntro} names={["updates.url"]} />}</Loaded>
              <Show when={updates().rollback_version !== null}>
                <Part title={text.back.title}>
                  <Show when={updates().rollback_until} fallback={<p>{text.back.program({ version: updates().rollback_version ?? "" })}</p>}>
                    {(until) => <p>{text.back.until({ time: full(Date.parse(until())) })}</p>}
                  </Show>
                  <p class="soft">{text.back.how}</p>
                  <Command text="hearth rollback" />
                </Part>
              </Show>
            </>
          );
        }}
      </Loaded>
    </Page>
  );
}

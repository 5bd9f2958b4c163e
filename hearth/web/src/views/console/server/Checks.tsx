// Checks of the server and of its data, the search index, totals, and the restart.
import { type JSX, Show } from "solid-js";
import { bytes } from "../../../core/time/duration.ts";
import { consoleFrame } from "../../../i18n/console.ts";
import { consoleServer } from "../../../i18n/consoleServer.ts";
import { language } from "../../../i18n/index.ts";
import { Facts, Loaded, Page, Part } from "../pieces.tsx";
import { createServer } from "./state.ts";
import { moment, RestartButton, TaskButton, TaskResult } from "./tasks.tsx";

const text = consoleServer.checks;

const COUNTED = ["users", "bots", "guilds", "members", "channels", "messages", "files", "invites", "bans"] as const;
const PARTS = ["messages", "files", "search", "metadata", "cache", "backups", "other"] as const;

interface Stats {
  totals: Record<Exclude<(typeof COUNTED)[number], "messages">, number>;
  messages: number;
  disk: Record<string, number>;
  damage: { files: number; messages: number };
}

function factsOf({ totals, messages, disk, damage }: Stats): [string, JSX.Element][] {
  const counts = { ...totals, messages };
  const used = Object.values(disk).reduce((sum, size) => sum + size, 0);
  return [
    ...COUNTED.map((name): [string, string] => [text.totals[name], counts[name].toLocaleString(language)]),
    [text.totals.damaged, (damage.files + damage.messages).toLocaleString(language)],
    [text.totals.disk, bytes(used)],
    ...PARTS.map((name): [string, string] => [text.disk[name === "other" ? "rest" : name], bytes(disk[name] ?? 0)]),
  ];
}

export default function Checks(): JSX.Element {
  const server = createServer();
  const question = { title: text.rebuildTitle, text: text.rebuildText };
  return (
    <Page title={consoleFrame.names.checks}>
      <Loaded call={server}>
        {(state) => (
          <>
            <Part title={text.doctor} intro={text.doctorIntro} actions={<TaskButton server={server} name="doctor" primary>{text.run}</TaskButton>}>
              <TaskResult server={server} names={["doctor"]} verdict remedies />
            </Part>
            <Part title={text.data} intro={text.dataIntro} actions={<TaskButton server={server} name="check">{text.verify}</TaskButton>}>
              <TaskResult server={server} names={["check"]} verdict />
            </Part>
            <Part title={text.compaction} intro={text.compactionIntro} actions={<TaskButton server={server} name="compact">{text.compact}</TaskButton>}>
              <TaskResult server={server} names={["compact"]} verdict />
            </Part>
            <Part title={text.search} intro={text.searchIntro} actions={<TaskButton server={server} name="search" question={question}>{text.rebuild}</TaskButton>}>
              <p role="status">{state().search_ready ? text.ready : text.building}</p>
              <Show when={state().tasks.search?.findings.length}>
                <TaskResult server={server} names={["search"]} />
              </Show>
            </Part>
            <Part title={text.stats} intro={text.statsIntro} actions={<TaskButton server={server} name="stats">{text.count}</TaskButton>}>
              <Show when={state().tasks.stats?.value}>{(stats) => <Facts facts={factsOf(stats() as Stats)} />}</Show>
              <TaskResult server={server} names={["stats"]} />
            </Part>
            <Show when={!state().machine.cluster}>
              <Part title={text.restart} intro={text.restartIntro} actions={<RestartButton server={server} />}>
                <p>{consoleServer.restart.started({ time: moment(state().machine.started_at) })}</p>
                <TaskResult server={server} names={["restart"]} />
              </Part>
            </Show>
          </>
        )}
      </Loaded>
    </Page>
  );
}

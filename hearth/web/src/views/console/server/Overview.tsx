// The first page of the console: alerts with their remedies, and the figures of the server.
import { createMemo, createSignal, For, type JSX, Show } from "solid-js";
import { bytes } from "../../../core/time/duration.ts";
import { consoleFrame } from "../../../i18n/console.ts";
import { consoleServer } from "../../../i18n/consoleServer.ts";
import { language } from "../../../i18n/index.ts";
import { Choice } from "../../../ui/Field.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { createCall, Loaded, Page, Part } from "../pieces.tsx";
import { Graph } from "./Graph.tsx";
import { Nodes } from "./Nodes.tsx";
import styles from "./server.module.css";
import { createServer, keepLoading, type ServerState } from "./state.ts";
import { Alert, ExternalButton, OFFSITE_ALERT, moment, Notice, RemedyButton, RestartNotice } from "./tasks.tsx";

const text = consoleServer.overview;

/** Time between two loads of the figures. */
const LOOK_MS = 5000;

const SPANS = ["hour", "day", "month"] as const;

type Figures = Record<"at_s" | "minutes" | "online" | "messages" | "in_voice" | "busy_permille" | "memory_bytes" | "free_bytes" | "lag_ms", number>;

interface History {
  now: Figures | null;
  first_s: number;
  step_s: number;
  slots: number;
  past: Figures[];
}

interface Figure {
  name: keyof typeof text.figures;
  of: (figures: Figures) => number;
  write: (value: number) => string;
  least: number;
  low?: boolean;
}

const count = new Intl.NumberFormat(language, { maximumFractionDigits: 1 }).format;
const percent = new Intl.NumberFormat(language, { style: "percent", maximumFractionDigits: 1 }).format;
const milliseconds = new Intl.NumberFormat(language, { style: "unit", unit: "millisecond" }).format;

const ACTIVITY: Figure[] = [
  { name: "online", of: (one) => one.online, write: count, least: 4 },
  { name: "messages", of: (one) => one.messages / one.minutes, write: count, least: 1 },
  { name: "voice", of: (one) => one.in_voice, write: count, least: 4 },
];

const MACHINE: Figure[] = [
  { name: "busy", of: (one) => one.busy_permille / one.minutes / 1000, write: percent, least: 0.1 },
  { name: "memory", of: (one) => one.memory_bytes, write: bytes, least: 1 },
  { name: "free", of: (one) => one.free_bytes, write: bytes, least: 1, low: true },
  { name: "lag", of: (one) => one.lag_ms, write: milliseconds, least: 100 },
];

/** Whether backups go to a destination, or other tools make them. */
const hasBackups = ({ machine }: ServerState) => Boolean(machine.backups.place ?? machine.backups.external);

export default function Overview(): JSX.Element {
  const server = createServer();
  const [span, setSpan] = createSignal<(typeof SPANS)[number]>("hour");
  const history = createCall<History>("show_figures", () => ({ span: span() }));
  keepLoading(history, () => LOOK_MS);
  const intro = () => {
    const state = server.value();
    return state && text.intro({ version: state.version, time: moment(state.machine.started_at) });
  };
  return (
    <Page title={consoleFrame.names.overview} intro={intro()}>
      <Loaded call={server}>
        {(state) => (
          <section class={styles.stack} aria-label={consoleServer.alerts.title}>
            <For each={state().alerts}>{(alert) => <Alert server={server} alert={alert} />}</For>
            <RestartNotice server={server} />
            <Show when={!hasBackups(state()) && !state().alerts.some((one) => one.key === "backup-off" || one.key === OFFSITE_ALERT)}>
              <Notice
                actions={
                  <>
                    <RemedyButton server={server} remedy={{ words: "setUp", page: "backups" }} />
                    <ExternalButton server={server} />
                  </>
                }
              >
                <p>{consoleServer.alerts.noBackups}</p>
              </Notice>
            </Show>
            <Show when={hasBackups(state()) && !state().alerts.length}>
              <p class={styles.calm}>
                <Icon name="check" size={18} /> {consoleServer.alerts.none}
              </p>
            </Show>
          </section>
        )}
      </Loaded>
      <Nodes nodes={server.value()?.machine.nodes ?? []} />
      <Show when={server.value()}>
        <Loaded call={{ ...history, error: () => (server.error() ? "" : history.error()) }}>
          {(shown) => (
            <>
              <Part title={text.activity} actions={<Choice plain label={text.span} value={span()} options={SPANS.map((one) => [one, text.spans[one]])} onChange={setSpan} />}>
                <Graphs figures={ACTIVITY} history={shown()} />
              </Part>
              <Part title={text.machine}>
                <Graphs figures={MACHINE} history={shown()} />
                <p class="soft small">{text.gaps}</p>
              </Part>
            </>
          )}
        </Loaded>
      </Show>
    </Page>
  );
}

function Graphs(props: { figures: Figure[]; history: History }): JSX.Element {
  const secondOf = (at: number) => props.history.first_s + at * props.history.step_s;
  const periods = createMemo(() => {
    const known = new Map(props.history.past.map((one) => [one.at_s, one]));
    return Array.from({ length: props.history.slots }, (_, at) => known.get(secondOf(at)));
  });
  return (
    <div class={styles.figures} data-count={props.figures.length}>
      <For each={props.figures}>
        {(figure) => (
          <Graph
            {...figure}
            name={text.figures[figure.name]}
            now={props.history.now ? figure.of(props.history.now) : undefined}
            values={periods().map((one) => one && figure.of(one))}
            timeOf={(at) => secondOf(at) * 1000}
          />
        )}
      </For>
    </div>
  );
}

// The certificate for HTTPS: its state, its last failure, and a renewal by hand.
import { type JSX, Show } from "solid-js";
import { serverNow } from "../../../core/time/serverClock.ts";
import { consoleFrame } from "../../../i18n/console.ts";
import { consoleServer } from "../../../i18n/consoleServer.ts";
import { createCall } from "../calls.ts";
import { Facts, Loaded, Page, Part, Tag } from "../pieces.tsx";
import styles from "./server.module.css";
import { createSettings, SettingsForm } from "./SettingsForm.tsx";
import { createServer, type Server, type ServerState } from "./state.ts";
import { Command, Moment, moment, Notice, Said, TaskButton, TaskResult } from "./tasks.tsx";

const text = consoleServer.certificate;

const TONES = { valid: "ok", proxy: undefined, soon: "warn", plain: "warn", expired: "bad", missing: "bad" } as const;

function stateOf({ machine, alerts }: ServerState): keyof typeof TONES {
  const { source, origin, ends_at } = machine.certificate;
  if (source === "none") return origin.startsWith("https:") ? "proxy" : "plain";
  if (!ends_at) return "missing";
  if (Date.parse(ends_at) < serverNow()) return "expired";
  return alerts.some((one) => one.key === "certificate") ? "soon" : "valid";
}

/** An address whose port stays on one line. */
function Address(props: { origin: string }): JSX.Element {
  const port = () => /:\d+$/.exec(props.origin)?.[0] ?? "";
  return (
    <>
      {props.origin.slice(0, props.origin.length - port().length)}
      <span class={styles.port}>{port()}</span>
    </>
  );
}

function factsOf(server: ServerState): [string, JSX.Element][] {
  const { source, origin, names, ends_at, renews_at } = server.machine.certificate;
  const facts: [string, JSX.Element][] = [
    [text.state, <Tag tone={TONES[stateOf(server)]}>{text.states[stateOf(server)]}</Tag>],
    names.length ? [text.names, names.join(", ")] : [text.address, <Address origin={origin} />],
    [text.source, source !== "none" && text.sources[source]],
    [text.ends, ends_at && <Moment at={ends_at} />],
    [text.renews, renews_at && <Moment at={renews_at} />],
  ];
  return facts.filter(([, value]) => value);
}

/** Further names for a certificate of the server's own authority. */
function MoreNames(props: { server: Server }): JSX.Element {
  const settings = createSettings(props.server.reload);
  return <Loaded call={settings}>{() => <SettingsForm settings={settings} title={text.more} intro={text.moreIntro} names={["tls.more_names"]} kept />}</Loaded>;
}

/** The warning to read before a change of the domain. */
function PasskeyWarning(): JSX.Element {
  const count = createCall<{ accounts: number; without_recovery_key: number }>("count_passkey_accounts");
  return (
    <Show when={count.value()?.accounts}>
      {(accounts) => (
        <div>
          <p>{text.passkeys({ count: accounts() })}</p>
          <p class="soft">{text.withoutKey({ number: count.value()?.without_recovery_key ?? 0 })}</p>
        </div>
      )}
    </Show>
  );
}

export default function Certificate(): JSX.Element {
  const server = createServer();
  return (
    <Page title={consoleFrame.names.certificate} intro={text.intro}>
      <Loaded call={server}>
        {(state) => {
          const own = () => state().machine.certificate;
          return (
            <>
              <Show when={own().failure}>
                {(failure) => (
                  <Notice>
                    <b>{text.failed({ time: moment(own().failed_at ?? "") })}</b>
                    <Said text={failure().text} />
                    <Said text={failure().todo} soft />
                  </Notice>
                )}
              </Show>
              <Part
                title={text.title}
                actions={
                  <Show when={own().renews_at}>
                    <TaskButton server={server} name="renew" primary={Boolean(own().failure)}>
                      {consoleServer.remedies.renew}
                    </TaskButton>
                  </Show>
                }
              >
                <Facts facts={factsOf(state())} />
                <Show when={own().source === "files" || stateOf(state()) === "proxy"}>
                  <p class="soft">{own().source === "files" ? text.files : text.proxy}</p>
                </Show>
                <Show when={stateOf(state()) === "plain"}>
                  <p class="soft">{text.plain}</p>
                  <Command text={'[tls]\nnames = ["chat.example.org"]'} />
                  <p class="soft">{text.plainWhere}</p>
                </Show>
                <PasskeyWarning />
                <TaskResult server={server} names={["renew"]} />
              </Part>
              <Show when={own().source === "own"}>
                <MoreNames server={server} />
              </Show>
            </>
          );
        }}
      </Loaded>
    </Page>
  );
}

// The setup page of a new server: its owner chooses how people reach it.
import { createEffect, createSignal, For, type JSX, Match, onCleanup, Show, Switch } from "solid-js";
import { chooseWay, setupState } from "../../../actions/console/setup.ts";
import type { Chosen, Problem, SetupState, Way } from "../../../core/console/setup.ts";
import { publicUrl, voiceAddresses } from "../../../core/console/setupAddresses.ts";
import { splitTokens } from "../../../core/text/lists.ts";
import { plainNumber } from "../../../core/text/numbers.ts";
import { setup as text } from "../../../i18n/setup.ts";
import { Button } from "../../../ui/Button.tsx";
import { copy } from "../../../ui/clipboard.ts";
import { Choice, Switch as Toggle, TextField } from "../../../ui/Field.tsx";
import { hash } from "../../../ui/router.ts";
import styles from "./Setup.module.css";
import { SetupCode } from "./SetupCode.tsx";
import { ConnectionCheck } from "./SetupNetwork.tsx";
import { Cards, Note, Page } from "./SetupParts.tsx";

const WAYS = ["domain", "address", "home", "proxy", "tunnel", "local"] as const;
const LOOK_MS = 400;

const openClaimPage = (chosen: Chosen) => location.assign(`${chosen.url}#claim=${hash()}`);

export default function Setup(): JSX.Element {
  const [state, setState] = createSignal<SetupState>();
  const [lost, setLost] = createSignal<Problem>();
  const [changing, setChanging] = createSignal(false);
  let timer: number | undefined;
  // The server does not answer for a moment while it applies a choice.
  const show = (said: SetupState | Problem) => {
    clearTimeout(timer);
    setLost(typeof said === "string" ? said : undefined);
    if (typeof said !== "string") setState(said);
    if (typeof said === "string" ? said === "silent" : said.chosen?.state === "waiting") timer = window.setTimeout(look, LOOK_MS);
  };
  const look = () => void setupState(hash()).then(show);
  createEffect(() => hash() && look());
  onCleanup(() => clearTimeout(timer));
  // A local trial has nothing more to say, except in a container. After Back, the page stays and offers other ways.
  const [submitted, setSubmitted] = createSignal(false);
  createEffect(() => {
    const choice = state()?.chosen;
    if (submitted() && choice?.way === "local" && choice.state === "ready" && !state()?.container) openClaimPage(choice);
  });
  const chosen = (said: SetupState) => {
    show(said);
    setSubmitted(true);
    setChanging(false);
  };
  return (
    <Switch fallback={<Page title={text.title} intro={lost() ? text.problems.silent : text.loading} />}>
      <Match when={!hash() || (lost() && lost() !== "silent")}>
        <SetupCode />
      </Match>
      <Match when={!changing() && state()?.chosen}>
        {(now) => <Progress chosen={now()} state={state() as SetupState} onBack={() => setChanging(true)} />}
      </Match>
      <Match when={state()}>{(now) => <Ways state={now()} onChosen={chosen} onBlocked={look} />}</Match>
    </Switch>
  );
}

function Ways(props: { state: SetupState; onChosen: (state: SetupState) => void; onBlocked: () => void }): JSX.Element {
  const { chosen, blocked, proposals, proxy, suggested, shared_port, fixed } = props.state;
  const [way, setWay] = createSignal<Way>(chosen?.way ?? suggested ?? (blocked?.reason === "taken" ? "proxy" : "domain"));
  const [hosts, setHosts] = createSignal<Partial<Record<Way, string>>>(chosen ? { [chosen.way]: chosen.host } : {});
  const host = () => hosts()[way()] ?? proposals[way()].host;
  // The voice fields follow the proposal until the operator edits them.
  const [typedVoice, setTypedVoice] = createSignal<string>();
  const [typedPort, setTypedPort] = createSignal<string>();
  const voice = () => typedVoice() ?? voiceAddresses(host(), proposals[way()]).join(", ");
  const voicePort = () => typedPort() ?? String(proposals[way()].voice_port);
  const isProxied = () => way() === "proxy" || way() === "tunnel";
  const isPublic = () => way() === "domain" || way() === "address";
  const [problem, setProblem] = createSignal<Problem>();
  const [busy, setBusy] = createSignal(false);
  const [portMapping, setPortMapping] = createSignal(props.state.port_mapping);
  const canMapPorts = () => props.state.private && !props.state.container && ["domain", "address", "proxy"].includes(way());
  const hostField = () => {
    const selected = way();
    return selected !== "local" && text.ways[selected];
  };
  const submit = async () => {
    const port = Number(plainNumber(voicePort()));
    if (hostField() && !(Number.isInteger(port) && port >= 1 && port <= 65535)) return void setProblem("voice_port");
    const needsVoice = props.state.container && hostField() && host() && proposals[way()].voice_follows_host;
    if (needsVoice && !voice().trim()) return void setProblem("voice_address");
    const media = hostField() && { voice_addresses: splitTokens(voice()), voice_port: port };
    setBusy(true);
    const said = await chooseWay(hash(), { way: way(), host: host(), port_mapping: canMapPorts() && portMapping(), ...media });
    setBusy(false);
    if (said === "port") props.onBlocked();
    if (typeof said === "string") setProblem(said);
    else props.onChosen(said);
  };
  return (
    <Page step={1} title={text.title} intro={text.intro} onSubmit={() => void submit()}>
      <Show when={!(isProxied() && proxy) && props.state.blocked}>{(found) => <Blocked blocked={found()} />}</Show>
      <Cards
        label={text.question}
        value={way()}
        options={WAYS.map((each) => ({ value: each, title: text.ways[each].title, about: text.ways[each].about }))}
        onChange={(next) => {
          setWay(next);
          setProblem();
        }}
      />
      <Show when={hostField()}>
        {(labels) => (
          <TextField
            label={labels().field}
            hint={shared_port && isPublic() ? text.sharedPortHint({ port: String(shared_port) }) : labels().hint}
            placeholder={labels().example}
            error={problem()?.startsWith("voice_") ? undefined : problem() && text.problems[problem() as Problem]}
            autocapitalize="none"
            spellcheck={false}
            maxlength="253"
            value={host()}
            onInput={(event) => setHosts({ ...hosts(), [way()]: event.currentTarget.value })}
          />
        )}
      </Show>
      <Show when={hostField()}>
        <div class={styles.voice}>
          <TextField
            label={text.voiceFields.address}
            hint={fixed.includes("voice.addresses") ? text.voiceFields.fixed : text.voiceFields.addressHint}
            error={problem() === "voice_address" ? text.problems.voice_address : undefined}
            disabled={fixed.includes("voice.addresses")}
            autocapitalize="none"
            spellcheck={false}
            value={voice()}
            onInput={(event) => setTypedVoice(event.currentTarget.value)}
          />
          <TextField
            label={text.voiceFields.port}
            hint={fixed.includes("voice.public_port") ? text.voiceFields.fixed : text.voiceFields.portHint}
            error={problem() === "voice_port" ? text.problems.voice_port : undefined}
            disabled={fixed.includes("voice.public_port")}
            inputMode="numeric"
            value={voicePort()}
            onInput={(event) => setTypedPort(event.currentTarget.value)}
          />
        </div>
        <Show when={publicUrl(host(), proposals[way()])}>{(url) => <p>{text.publicUrl({ url: <b>{url().origin}</b> })}</p>}</Show>
      </Show>
      <Show when={isProxied()}>
        <ProxyTrust state={props.state} />
      </Show>
      <Show when={!hostField() && problem()}>{(found) => <Note>{text.problems[found()]}</Note>}</Show>
      <Show when={canMapPorts()}>
        <Toggle label={text.network.mapping} hint={text.network.mappingHint} checked={portMapping()} onChange={setPortMapping} />
      </Show>
      <Button type="submit" kind="primary" wide busy={busy()}>
        {proxy && way() === "proxy" ? text.detectedProxy.action : text.ways[way()].action}
      </Button>
      <Show when={way() === "local"}>
        <p class={styles.foot}>{text.readyLocallyIntro}</p>
      </Show>
      <Show when={isPublic()}>
        <p class={styles.foot}>{text.terms}</p>
      </Show>
    </Page>
  );
}

/** Says whose forwarded headers the server will trust. */
function ProxyTrust(props: { state: SetupState }): JSX.Element {
  const { proxy, proxy_network: network, container } = props.state;
  const { anonymous, trusted, onHost, inContainer, unseen } = text.detectedProxy;
  if (!proxy) return container && <p class="soft small">{unseen}</p>;
  if (!proxy.forwards_clients) return <Note>{anonymous}</Note>;
  return <p class="soft small">{network === "host" ? onHost : network ? inContainer({ network }) : trusted({ address: proxy.address })}</p>;
}

function Blocked(props: { blocked: NonNullable<SetupState["blocked"]> }): JSX.Element {
  const { reason, program } = props.blocked;
  const port = String(props.blocked.port);
  return (
    <Note>
      <Show when={reason === "taken"} fallback={text.forbidden({ port, command: <code>{text.allow}</code> })}>
        {program ? text.taken({ port, program }) : text.takenUnknown({ port, command: <code>{text.findProgram({ port })}</code> })}
      </Show>
    </Note>
  );
}

function Progress(props: { chosen: Chosen; state: SetupState; onBack: () => void }): JSX.Element {
  const host = () => ({ host: props.chosen.host });
  const Back = () => (
    <>
      <Button kind="quiet" onClick={props.onBack}>
        {text.back}
      </Button>
      <p class={styles.foot}>{text.wrongAddress}</p>
    </>
  );
  const Continue = () => (
    <Button kind="primary" wide onClick={() => openClaimPage(props.chosen)}>
      {text.continueAt(host())}
    </Button>
  );
  const PublishedPort = () => (
    <Show when={props.state.container}>
      <Note>{text.plainPort({ port: String(props.state.port) })}</Note>
    </Show>
  );
  const RouterProblems = () => <For each={props.state.router_problems}>{(reason) => <Note>{text.network.mappingFailed({ reason })}</Note>}</For>;
  const Router = () => (
    <Show when={props.state.private && !props.state.container && (!props.state.port_mapping || props.state.router_problems.length > 0)}>
      <Note>{text.forwardVoice({ port: String(props.state.voice_port) })}</Note>
    </Show>
  );
  return (
    <Switch>
      <Match when={props.chosen.state === "waiting"}>
        <Page step={1} title={text.waiting} intro={text.waitingIntro}>
          <div class={styles.progress} role="progressbar" aria-label={text.waiting} />
        </Page>
      </Match>
      <Match when={props.chosen.state !== "ready"}>
        <Page step={1} title={text.failed(host())} intro={props.chosen.state === "failed" ? text.failedIntro : text.unverified(host())}>
          <Note>{props.chosen.reason}</Note>
          <Show when={props.chosen.state === "unverified"} fallback={<RouterProblems />}>
            <ConnectionCheck immediate>
              <RouterProblems />
            </ConnectionCheck>
          </Show>
          <Button kind="primary" wide onClick={props.onBack}>
            {text.again}
          </Button>
        </Page>
      </Match>
      <Match when={props.chosen.way === "proxy" && props.state.proxy}>
        <Page step={1} title={text.detectedProxy.ready} intro={text.detectedProxy.readyIntro}>
          <Show when={location.protocol === "http:"}>
            <Note>{text.detectedProxy.plain}</Note>
          </Show>
          <PublishedPort />
          <RouterProblems />
          <Continue />
          <Back />
        </Page>
      </Match>
      <Match when={props.chosen.way === "proxy"}>
        <Page step={1} title={text.proxy} intro={text.proxyIntro}>
          <Lines lines={props.chosen.lines} first={props.state.blocked?.proxy} />
          <PublishedPort />
          <ConnectionCheck>
            <p class="soft small">{text.voicePort({ port: String(props.state.voice_port) })}</p>
            <RouterProblems />
            <Router />
          </ConnectionCheck>
          <Continue />
          <Back />
        </Page>
      </Match>
      <Match when={props.chosen.way === "tunnel"}>
        <Page step={1} title={text.network.tunnelTitle} intro={text.network.tunnelIntro({ ...host(), target: `http://127.0.0.1:${props.state.shared_port ?? props.state.port}` })}>
          <Note>{text.network.tunnelLimits}</Note>
          <PublishedPort />
          <ConnectionCheck />
          <Continue />
          <Back />
        </Page>
      </Match>
      <Match when={props.chosen.way === "local"}>
        <Page step={1} title={text.readyLocally} intro={text.readyLocallyIntro}>
          <PublishedPort />
          <Continue />
          <Back />
        </Page>
      </Match>
      <Match when={true}>
        <Page step={1} title={text.ready} intro={props.chosen.way === "home" ? text.readyAtHome : text.readyIntro}>
          <RouterProblems />
          <Show when={props.chosen.way === "domain"}>
            <Router />
          </Show>
          <Continue />
          <Back />
        </Page>
      </Match>
    </Switch>
  );
}

function Lines(props: { lines: Record<string, string>; first?: string | null }): JSX.Element {
  const names = Object.keys(props.lines);
  const [name, setName] = createSignal(props.first ?? (names[0] as string));
  return (
    <div class={styles.lines}>
      <div>
        <Choice plain label={text.yourProxy} value={name()} options={names.map((each) => [each, each])} onChange={setName} />
        <Button icon="copy" onClick={() => void copy(props.lines[name()] as string)}>
          {text.copy}
        </Button>
      </div>
      <pre tabindex="0">
        <For each={props.lines[name()]?.split(/^/m)}>{(line) => <span classList={{ soft: line.startsWith("#") }}>{line}</span>}</For>
      </pre>
    </div>
  );
}

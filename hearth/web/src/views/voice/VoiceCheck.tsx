// The test of voice in this browser and network. It needs no account.
import { createSignal, type JSX, onMount, Show } from "solid-js";
import { tryMicrophone } from "../../actions/voice/devices.ts";
import { obstacle, supportsFallback, tryVoice, type Way, type Ways } from "../../actions/voice/voiceCheck.ts";
import { reasonOf } from "../../core/api/refusal.ts";
import { voice } from "../../i18n/voice.ts";
import { voiceCheck as text } from "../../i18n/voiceSettings.ts";
import { session } from "../../store/users/session.ts";
import { Button } from "../../ui/Button.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { follow } from "../../ui/router.ts";
import entry from "../users/auth/Entry.module.css";
import { AUDIBLE_DB, LevelMeter } from "./LevelMeter.tsx";
import { LOWEST_DB } from "../../store/voice/voiceDevice.ts";
import styles from "./VoiceCheck.module.css";
import { createDeviceTest } from "../../parts/voice/deviceTest.ts";
import { LegalLinks } from "../../parts/shell/LegalLinks.tsx";
import { Brand } from "../users/auth/Brand.tsx";

type State = "ok" | "warn" | "bad" | "waits";

interface Result {
  state: State;
  text: string;
  way?: string;
}

export default function VoiceCheck(): JSX.Element {
  document.title = text.title;
  const [ways, setWays] = createSignal<Ways | null>(null);
  const [fault, setFault] = createSignal("");
  const [busy, setBusy] = createSignal(false);
  const [mic, setMic] = createSignal<Result>({ state: "waits", text: text.microphone.notTested });
  const [level, setLevel] = createSignal<number | null>(null);
  const microphoneTest = createDeviceTest();
  const run = async () => {
    setBusy(true);
    setFault("");
    setWays(null);
    try {
      setWays(await tryVoice());
    } catch (error) {
      setFault(reasonOf(error));
    } finally {
      setBusy(false);
    }
  };
  const hear = async () => {
    stop();
    const missing = obstacle("speak");
    if (missing) return setMic({ state: "bad", ...missing });
    try {
      // Any sound proves that the device works, so this needs no strong noise suppression.
      const isRunning = await microphoneTest.start(() => tryMicrophone((db) => {
        setLevel(db);
        if (db > AUDIBLE_DB) setMic({ state: "ok", text: text.microphone.heard });
      }, false, "browser"));
      if (!isRunning) return;
      setLevel(LOWEST_DB);
      setMic({ state: "warn", ...text.microphone.open });
    } catch (error) {
      const failure = (error as { failure?: { text: string; way: string } }).failure;
      setMic({ state: "bad", text: failure?.text ?? String(error), way: failure?.way });
    }
  };
  const stop = () => {
    microphoneTest.stop();
    setLevel(null);
  };
  onMount(() => void run());

  const open = () => (ways()?.udp.ms ?? null) !== null || (ways()?.tcp.ms ?? null) !== null;
  const relayed = () => ways()?.relays.reduce((best: number | null, { ms }) => (ms !== null && (best === null || ms < best) ? ms : best), null) ?? null;
  const verdict = (): Result => {
    const found = ways();
    if (busy() || (!found && !fault())) return { state: "waits", ...text.testing };
    if (!found) return { state: "bad", text: text.failed, way: fault() };
    const missing = obstacle("speak");
    if (missing && (open() || relayed() !== null)) return { state: "warn", text: text.listenOnly, way: `${missing.text} ${missing.way}` };
    if (found.udp.ms !== null) return { state: "ok", ...text.ok };
    if (open()) return { state: "warn", ...text.tcp };
    if (relayed() !== null) return { state: "warn", ...text.relay };
    if (supportsFallback()) return { state: "warn", ...text.websocket };
    if (!found.udp.ports.length && !found.tcp.ports.length) return { state: "bad", text: text.noAddress.text, way: `${voice.failure.noFallback.way} ${text.noAddress.way}` };
    return { state: "bad", text: text.blocked.text, way: `${voice.failure.noFallback.way} ${text.blocked.way({ ports: found.udp.shut.join(", ") })}` };
  };
  const relayText = (): string => {
    const bad = (ways()?.relays ?? []).flatMap(({ url, why }) => (why ? [text.relays[why]({ url })] : []));
    return [...(relayed() === null ? [] : [text.answers({ ms: relayed() ?? 0 })]), ...bad].join(" ");
  };
  const wayState = (way: Way | undefined): State => (!ways() ? "waits" : way?.ms !== null && way !== undefined ? "ok" : open() ? "warn" : "bad");
  const wayText = (way: Way | undefined): string => {
    if (busy()) return text.busy;
    if (!ways() || !way) return text.notTested;
    if (way.ms !== null) return text.answers({ ms: way.ms });
    return way.ports.length ? text.noAnswer({ ports: way.shut.join(", ") }) : text.notOffered;
  };
  return (
    <main class={entry.page}>
      <div class={`${entry.card} ${styles.card}`}>
        <Brand />
        <div role="status" class={styles.verdict} data-verdict={verdict().state}>
          <h1>{verdict().text}</h1>
          <p class="soft">{verdict().way}</p>
        </div>
        <ul class={styles.rows}>
          <Row state={isSecureContext ? "ok" : "bad"} title={text.https.title} text={isSecureContext ? text.https.yes : text.https.no} />
          <Row state={wayState(ways()?.udp)} title={text.udp} text={wayText(ways()?.udp)} />
          <Row state={wayState(ways()?.tcp)} title={text.tcpWay} text={wayText(ways()?.tcp)} />
          <Show when={ways()?.relays.length}>
            <Row state={relayed() !== null ? "ok" : open() ? "warn" : "bad"} title={text.relays.title} text={relayText()} way={relayed() === null ? text.relays.way : undefined} />
          </Show>
          <Row state={mic().state} title={text.microphone.title} text={mic().text} way={mic().way}>
            <Show when={level() !== null}>
              <LevelMeter label={text.microphone.level} db={level() ?? LOWEST_DB} />
            </Show>
          </Row>
        </ul>
        <div class={styles.actions}>
          <Show when={level() === null} fallback={<Button icon="close" onClick={stop}>{text.microphone.stop}</Button>}>
            <Button kind="primary" icon="mic" onClick={() => void hear()}>
              {text.microphone.test}
            </Button>
          </Show>
          <Button busy={busy()} onClick={() => void run()}>
            {text.again}
          </Button>
        </div>
        <p class={entry.foot}>
          <span class="soft">{text.privacy}</span>
          <br />
          <a href="/" onClick={follow}>{session.phase === "out" ? text.logIn : text.back}</a>
        </p>
      </div>
      <LegalLinks />
    </main>
  );
}

function Row(props: { state: State; title: string; text: string; way?: string; children?: JSX.Element }): JSX.Element {
  const icon = () => (props.state === "ok" ? "check" : props.state === "waits" ? "clock" : props.state === "warn" ? "warning" : "close");
  return (
    <li class={styles.row} data-state={props.state}>
      <span class={styles.sign}>
        <Icon name={icon()} size={18} />
        <span class="unseen">{text.row({ state: text.states[props.state] })}</span>
      </span>
      <div class="grow">
        <h2>{props.title}</h2>
        <p class="soft">{props.text}</p>
        <Show when={props.way}>{(way) => <p class="soft">{way()}</p>}</Show>
        {props.children}
      </div>
    </li>
  );
}

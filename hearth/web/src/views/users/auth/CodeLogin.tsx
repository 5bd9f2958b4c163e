// The new device's side of a login code: it names the account, asks, and waits for the approval.
import { createEffect, createSignal, type JSX, Match, on, onCleanup, Show, Switch } from "solid-js";
import {
  checkLoginCode,
  claimLoginCode,
  dropClaim,
  hasSession,
  pendingClaim,
  POLL_MS,
  pollClaim,
} from "../../../actions/users/loginCode.ts";
import { reasonOf } from "../../../core/api/refusal.ts";
import { isCompleteCode, type LoginCode, parseScannedCode, parseTypedCode } from "../../../core/users/loginCodes.ts";
import { common } from "../../../i18n/common.ts";
import { entry } from "../../../i18n/entry.ts";
import { loginCode } from "../../../i18n/loginCode.ts";
import { session } from "../../../store/users/session.ts";
import { Button } from "../../../ui/Button.tsx";
import { navigate } from "../../../ui/router.ts";
import { sending } from "../../../ui/sending.ts";
import { AlreadyLoggedIn } from "./AlreadyLoggedIn.tsx";
import { Card, CodeField } from "./Card.tsx";
import styles from "./Entry.module.css";

const text = loginCode.page;

export default function CodeLogin(props: { code: string }): JSX.Element {
  const [typed, setTyped] = createSignal("");
  /** Null while the typed code is incomplete or has a typo. */
  const [code, setCode] = createSignal<LoginCode | null>(null);
  const [username, setUsername] = createSignal("");
  const [claim, setClaim] = createSignal(pendingClaim());
  const [failure, setFailure] = createSignal("");
  const [isLoggedIn, setLoggedIn] = createSignal(hasSession());
  const { busy, error, send } = sending(async () => {
    setFailure("");
    if (setLoggedIn(hasSession())) return;
    const entered = code();
    if (!entered) setFailure(text.typo);
    else if (username()) setClaim(await claimLoginCode(entered, username()));
    else setUsername(await checkLoginCode(entered));
  });
  const typeCode = (value: string) => {
    setTyped(value);
    setCode(parseTypedCode(value));
    if (isCompleteCode(value) && !busy()) void send();
  };
  // A scanned code leaves the address bar and the history at once.
  createEffect(() => {
    const scanned = props.code;
    if (!scanned) return;
    queueMicrotask(() => {
      navigate("/login/code", { replace: true });
      setClaim(null);
      setUsername("");
      setCode(parseScannedCode(scanned));
      void send();
    });
  });
  // People scan a code after their session has ended, which the page learns only once it connects.
  const resume = () => {
    if (session.phase !== "out" || !isLoggedIn()) return;
    if (code()) void send();
    else setLoggedIn(hasSession());
  };
  createEffect(on(() => session.phase, resume, { defer: true }));
  createEffect(() => {
    const waiting = claim();
    if (!waiting || isLoggedIn()) return;
    let isWanted = true;
    let timer = setTimeout(() => void poll());
    const poll = async () => {
      try {
        const isOver = await pollClaim(waiting, () => isWanted);
        if (!isOver && isWanted) timer = setTimeout(() => void poll(), POLL_MS);
        else if (isOver && session.phase === "out") setLoggedIn(true);
        else if (isOver) navigate("/", { replace: true });
      } catch (ended) {
        setFailure(reasonOf(ended));
        setTyped("");
        setCode(null);
        setUsername("");
        setClaim(null);
      }
    };
    onCleanup(() => {
      isWanted = false;
      clearTimeout(timer);
    });
  });
  const cancel = () => {
    dropClaim();
    navigate("/login", { replace: true });
  };
  const Cancel = () => (
    <Button kind="quiet" onClick={cancel}>
      {common.cancel}
    </Button>
  );
  return (
    <Switch>
      <Match when={isLoggedIn()}>
        <AlreadyLoggedIn intro={entry.loggedIn.code} />
      </Match>
      <Match when={claim()}>
        {(waiting) => (
          <Card title={text.waiting} intro={text.waitingIntro({ name: waiting().username })}>
            <p class={styles.number} role="status">
              {waiting().number}
            </p>
            <Cancel />
          </Card>
        )}
      </Match>
      <Match when={username()}>
        <Card title={text.ask({ name: username() })} intro={text.askIntro} onSubmit={() => void send()}>
          <Show when={error()}>
            <p class="bad" role="alert">
              {error()}
            </p>
          </Show>
          <Button type="submit" kind="primary" wide busy={busy()}>
            {entry.log.action}
          </Button>
          <Cancel />
        </Card>
      </Match>
      <Match when={true}>
        <Card title={entry.log.withCode} intro={text.intro} onSubmit={() => void send()}>
          <CodeField label={text.code} error={failure() || error()} value={typed()} onInput={typeCode} />
          <Button type="submit" kind="primary" wide busy={busy()} disabled={!code() && !typed().trim()}>
            {entry.second.action}
          </Button>
          <Cancel />
        </Card>
      </Match>
    </Switch>
  );
}

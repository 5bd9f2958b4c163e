// The pages behind links in mails: a forgotten password, and the confirmation of an e-mail address.
import { createEffect, createSignal, type JSX, Match, Show, Switch } from "solid-js";
import { confirmAddress, forgotPassword } from "../../../actions/users/mail.ts";
import { registration } from "../../../actions/users/session.ts";
import { Refusal } from "../../../core/api/refusal.ts";
import { mail as text } from "../../../i18n/mail.ts";
import { Button } from "../../../ui/Button.tsx";
import { TextField } from "../../../ui/Field.tsx";
import { navigate } from "../../../ui/router.ts";
import { createBackgroundResource } from "../../../ui/loading/resource.ts";
import styles from "./Entry.module.css";
import { LegalLinks } from "../../../parts/shell/LegalLinks.tsx";
import { Brand } from "./Brand.tsx";
import { serverName } from "../../../store/shell/identity.ts";

export default function MailPage(props: { code: string }): JSX.Element {
  return (
    <main class={styles.page}>
      <div class={styles.card}>
        <Brand />
        <Show when={props.code} fallback={<Forgot />}>
          <Verify code={props.code} />
        </Show>
      </div>
      <LegalLinks />
    </main>
  );
}

function Head(props: { title: string; intro?: string }): JSX.Element {
  createEffect(() => {
    document.title = `${props.title} · ${serverName()}`;
  });
  return (
    <div role="status">
      <h1>{props.title}</h1>
      <Show when={props.intro}>
        <p class="soft">{props.intro}</p>
      </Show>
    </div>
  );
}

function Forgot(): JSX.Element {
  const words = text.forgot;
  const [login, setLogin] = createSignal("");
  const [state, setState] = createSignal<"asking" | "busy" | "sent" | "off">("asking");
  const [error, setError] = createSignal("");
  createBackgroundResource(() => registration().then((found) => (found.sso_only ? navigate("/login", { replace: true }) : found.mail || setState("off"))));
  const submit = async () => {
    setError("");
    setState("busy");
    try {
      await forgotPassword(login().trim());
      setState("sent");
    } catch (failure) {
      setState("asking");
      if (!(failure instanceof Refusal)) throw failure;
      setError(failure.message);
    }
  };
  const back = () => (
    <Button kind={state() === "sent" || state() === "off" ? "primary" : "quiet"} wide onClick={() => navigate("/login")}>
      {words.back}
    </Button>
  );
  return (
    <Switch>
      <Match when={state() === "sent"}>
        <Head title={words.sentTitle} intro={words.sent} />
        {back()}
      </Match>
      <Match when={state() === "off"}>
        <Head title={words.title} intro={words.off} />
        {back()}
      </Match>
      <Match when={true}>
        <Head title={words.title} intro={words.intro} />
        <form
          class={styles.form}
          novalidate
          onSubmit={(event) => {
            event.preventDefault();
            if (login().trim()) void submit();
          }}
        >
          <TextField
            label={words.login}
            name="username"
            autocomplete="username"
            autocapitalize="none"
            spellcheck={false}
            maxlength="320"
            ref={(element: HTMLInputElement) => queueMicrotask(() => element.focus())}
            error={error()}
            value={login()}
            onInput={(event) => setLogin(event.currentTarget.value)}
          />
          <Button type="submit" kind="primary" wide busy={state() === "busy"} disabled={!login().trim()}>
            {words.action}
          </Button>
        </form>
        {back()}
        <p class={styles.foot}>{words.noAddress}</p>
      </Match>
    </Switch>
  );
}

function Verify(props: { code: string }): JSX.Element {
  const words = text.verify;
  const [state, setState] = createSignal<"waiting" | "done" | "failed">("waiting");
  const [error, setError] = createSignal("");
  const confirm = async () => {
    setError("");
    try {
      await confirmAddress(props.code);
      setState("done");
    } catch (failure) {
      if (!(failure instanceof Refusal)) throw failure;
      if (failure.code === 50020) setState("failed");
      else setError(failure.message);
    }
  };
  void confirm();
  return (
    <Switch>
      <Match when={state() === "waiting"}>
        <Head title={words.waiting} intro={error()} />
        <Show when={error()}>
          <Button kind="primary" wide onClick={() => void confirm()}>
            {words.tryAgain}
          </Button>
        </Show>
      </Match>
      <Match when={true}>
        <Head title={state() === "done" ? words.done : words.failed} intro={state() === "done" ? words.doneIntro : words.failedIntro} />
        <Button kind="primary" wide onClick={() => navigate("/", { replace: true })}>
          {words.leave}
        </Button>
      </Match>
    </Switch>
  );
}

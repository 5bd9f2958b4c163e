// The ways to prove that an imported author is you: a code from the bot, a log-in, or an administrator's word.
import { createSignal, type JSX, Match, Show, Switch } from "solid-js";
import { claim, type ClaimStep, type MyClaims, type Outcome } from "../../actions/imports/claims.ts";
import { reasonOf } from "../../core/api/refusal.ts";
import type { Id, User } from "../../core/api/types.ts";
import { claims } from "../../i18n/claims.ts";
import { Button } from "../../ui/Button.tsx";
import { TextField } from "../../ui/Field.tsx";
import styles from "./claims.module.css";

const text = claims.proofs;
const focused = (element: HTMLElement) => queueMicrotask(() => element.focus());

/** Without an `author`, the person types their old username. */
export function Proofs(props: { guildId: Id; offered: MyClaims; author?: User; onDone: (outcome: Outcome) => void }): JSX.Element {
  const [step, setStep] = createSignal<"choose" | "code" | "request">("choose");
  const [username, setUsername] = createSignal("");
  const [typed, setTyped] = createSignal("");
  const [busy, setBusy] = createSignal(false);
  const [error, setError] = createSignal("");
  const onlyRequest = () => !props.offered.bot && !props.offered.login;
  const go = (next: ReturnType<typeof step>) => {
    setError("");
    setTyped("");
    setStep(next);
  };
  const unnamed = () => {
    const missing = !props.author && !username().trim();
    setError(missing ? text.nameFirst : "");
    return missing;
  };
  const send = async (body: ClaimStep) => {
    if (busy() || (body.step !== "start_login" && unnamed())) return;
    setBusy(true);
    try {
      const outcome = await claim(props.guildId, { ...body, author_id: props.author?.id, username: username().trim() });
      if (outcome.url) location.assign(outcome.url);
      else if (outcome.result === "sent") go("code");
      else props.onDone(outcome);
    } catch (failure) {
      setError(reasonOf(failure));
    } finally {
      setBusy(false);
    }
  };
  const submit = () => {
    if (step() === "code") void send({ step: "code", secret: typed() });
    else if (step() === "request" || onlyRequest()) void send({ step: "request", note: typed() });
    else if (props.offered.bot) void send({ step: "send_code" });
    else if (!unnamed()) go("request");
  };
  const problem = (
    <Show when={error()}>
      <p class="bad" role="alert">
        {error()}
      </p>
    </Show>
  );
  const back = () => (
    <Button kind="quiet" onClick={() => go("choose")}>
      {text.back}
    </Button>
  );
  return (
    // No form of its own, because every dialog is a form already.
    <div class={styles.stack} aria-busy={busy()} onKeyDown={(event) => event.key === "Enter" && event.target.matches("input") && submit()}>
      <Show when={!props.author && step() !== "code"}>
        <TextField label={text.username} autocomplete="off" autocapitalize="none" spellcheck={false} maxLength={100} value={username()} onInput={(event) => setUsername(event.currentTarget.value)} />
      </Show>
      <Switch>
        <Match when={step() === "code"}>
          <TextField label={text.code} hint={text.codeHint} autocomplete="one-time-code" inputmode="numeric" maxLength={20} ref={focused} value={typed()} onInput={(event) => setTyped(event.currentTarget.value)} />
          {problem}
          <div class={styles.ways}>
            <Button kind="primary" onClick={submit}>
              {text.claim}
            </Button>
            {back()}
          </div>
        </Match>
        <Match when={step() === "request" || onlyRequest()}>
          <TextField label={text.note} hint={text.noteHint} autocomplete="off" maxLength={300} ref={(field) => onlyRequest() || focused(field)} value={typed()} onInput={(event) => setTyped(event.currentTarget.value)} />
          {problem}
          <div class={styles.ways}>
            <Button kind="primary" onClick={submit}>
              {text.ask}
            </Button>
            <Show when={!onlyRequest()}>{back()}</Show>
          </div>
        </Match>
        <Match when={true}>
          {problem}
          <div class={styles.ways}>
            <Show when={props.offered.bot}>
              <Button kind="primary" onClick={submit}>
                {text.sendCode}
              </Button>
            </Show>
            <Show when={props.offered.login}>
              <Button kind={props.offered.bot ? "plain" : "primary"} onClick={() => void send({ step: "start_login" })}>
                {text.logIn}
              </Button>
            </Show>
            <Button onClick={() => go("request")}>{text.ask}</Button>
            <Show when={props.offered.bot}>
              <Button kind="quiet" onClick={() => unnamed() || go("code")}>
                {text.haveCode}
              </Button>
            </Show>
          </div>
        </Match>
      </Switch>
    </div>
  );
}

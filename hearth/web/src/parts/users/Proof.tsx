// Asks who the person is before a sensitive change: by their password, a passkey, or a log-in at their provider.
import { createSignal, For, type JSX, Show } from "solid-js";
import { loadWaysIn, proveInPopup, proveWithPasskey, visit } from "../../actions/users/signIn.ts";
import { passkeysWork } from "../../core/users/passkeys.ts";
import { settings } from "../../i18n/settings.ts";
import { signIn } from "../../i18n/signIn.ts";
import { proofWanted } from "../../store/console/console.ts";
import { proof, waysIn } from "../../store/users/waysIn.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { TextField } from "../../ui/Field.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { sending } from "../../ui/sending.ts";
import { attempt } from "../../ui/toast.tsx";
import { createBackgroundResource } from "../../ui/loading/resource.ts";
import styles from "./Proof.module.css";

const text = signIn.proof;

export interface Proof {
  /** Return what to send as the current password, or "" while there is nothing. */
  (): string;
  set(typed: string): void;
}

export function createProof(): Proof {
  const [typed, set] = createSignal("");
  return Object.assign(() => proof() || typed(), { set });
}

export function ProofField(props: { proof: Proof; hint?: string; error?: string; focus?: boolean }): JSX.Element {
  // Without an answer, the field asks for the password.
  createBackgroundResource(() => loadWaysIn());
  const hasPassword = () => waysIn()?.password ?? true;
  const hasPasskey = () => passkeysWork(waysIn()?.passkeyOrigin) && waysIn()?.passkeys.some((one) => one.usable);
  const providers = () => waysIn()?.providers.filter(({ id }) => waysIn()?.identities.some((one) => one.provider === id)) ?? [];
  const hasOther = () => hasPasskey() || providers().length > 0;
  return (
    <Show
      when={!proof()}
      fallback={
        <p class={styles.done} role="status">
          <Icon name="check" size={18} /> {text.done}
        </p>
      }
    >
      <div class={styles.proof}>
        <Show when={hasPassword()} fallback={<p>{hasOther() ? text.ask : text.noWay}</p>}>
          <TextField
            label={settings.security.current}
            type="password"
            autocomplete="current-password"
            ref={(element: HTMLInputElement) => props.focus && queueMicrotask(() => element.focus())}
            hint={props.hint}
            error={props.error}
            value={props.proof()}
            onInput={(event) => props.proof.set(event.currentTarget.value)}
          />
        </Show>
        <Show when={hasOther()}>
          <div class={styles.others} classList={{ [styles.beside as string]: hasPassword() }}>
            <Show when={hasPasskey()}>
              <Button kind={hasPassword() ? "quiet" : "plain"} icon="key" onClick={() => void attempt(proveWithPasskey)}>
                {text.passkey}
              </Button>
            </Show>
            <For each={providers()}>
              {(one) => (
                <Button kind={hasPassword() ? "quiet" : "plain"} icon="link" onClick={() => void attempt(() => (proofWanted() ? proveInPopup(one) : visit(one, "proof")))}>
                  {text.provider({ provider: one.name })}
                </Button>
              )}
            </For>
          </div>
        </Show>
      </div>
    </Show>
  );
}

/** A dialog for one change that needs a proof. It closes when `run` succeeds. */
export function ProofDialog(props: {
  title: string;
  intro: string;
  action: string;
  /** Whether the change deletes something. */
  bad?: boolean;
  /** Whether the other fields are still incomplete. */
  waiting?: boolean;
  run: (password: string) => Promise<unknown>;
  onClose: () => void;
  children?: JSX.Element;
}): JSX.Element {
  const given = createProof();
  const { busy, error, send } = sending(() => props.run(given()).then(props.onClose));
  return (
    <Dialog
      title={props.title}
      intro={props.intro}
      cancel
      onClose={props.onClose}
      onSubmit={() => void send()}
      actions={
        <Button type="submit" kind={props.bad ? "bad" : "primary"} busy={busy()} disabled={!given() || props.waiting}>
          {props.action}
        </Button>
      }
    >
      {props.children}
      <ProofField proof={given} />
      <Show when={error()}>
        <p class="bad" role="alert">
          {error()}
        </p>
      </Show>
    </Dialog>
  );
}

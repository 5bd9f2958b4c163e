// The buttons below the log-in form: a passkey, another device, and the providers of single sign-on.
import { For, type JSX, Show } from "solid-js";
import type { Provider } from "../../../actions/users/session.ts";
import { type Signup, visit } from "../../../actions/users/signIn.ts";
import { entry } from "../../../i18n/entry.ts";
import { signIn as text } from "../../../i18n/signIn.ts";
import { Button } from "../../../ui/Button.tsx";
import { navigate } from "../../../ui/router.ts";
import styles from "./Entry.module.css";

/** `run` shows the error of a button's work. Without `onPasskey`, there is no button for passkeys. */
export function OtherWays(props: {
  providers: Provider[];
  signup: Signup;
  /** Whether there is no form above the buttons. */
  alone: boolean;
  busy: boolean;
  run: (work: () => Promise<unknown>) => void;
  onPasskey?: () => void;
  /** Whether to offer a login code from another device. */
  withCode: boolean;
}): JSX.Element {
  return (
    <Show when={props.onPasskey || props.withCode || props.providers.length}>
      <div class={styles.others}>
        <Show when={!props.alone}>
          <p>{text.or}</p>
        </Show>
        <For each={props.providers}>
          {(one) => (
            <Button wide kind={props.alone ? "primary" : undefined} disabled={props.busy} onClick={() => props.run(() => visit(one, "login", props.signup))}>
              {text.withProvider({ provider: one.name })}
            </Button>
          )}
        </For>
        <Show when={props.onPasskey}>
          <Button wide icon="key" disabled={props.busy} onClick={() => props.onPasskey?.()}>
            {text.withPasskey}
          </Button>
        </Show>
        <Show when={props.withCode}>
          <Button wide icon="mobile" disabled={props.busy} onClick={() => navigate("/login/code")}>
            {entry.log.withCode}
          </Button>
        </Show>
      </div>
    </Show>
  );
}

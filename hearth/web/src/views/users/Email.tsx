// The own e-mail address: shown, confirmed and changed. Servers without e-mail show nothing here.
import { createSignal, type JSX, Show } from "solid-js";
import { resendConfirmation } from "../../actions/users/mail.ts";
import { changeAccount, registration } from "../../actions/users/session.ts";
import { Refusal } from "../../core/api/refusal.ts";
import { mail } from "../../i18n/mail.ts";
import { draftOf } from "../../parts/shell/drafts.ts";
import { createProof, ProofField } from "../../parts/users/Proof.tsx";
import { me } from "../../store/users/session.ts";
import { Button } from "../../ui/Button.tsx";
import { holdButton } from "../../ui/clicks/pending.ts";
import { TextField } from "../../ui/Field.tsx";
import { attempt, say } from "../../ui/toast.tsx";
import { createResource } from "../../ui/loading/resource.ts";
import styles from "../settings/Settings.module.css";

const text = mail.address;

export default function Email(): JSX.Element {
  const [on, setOn] = createSignal(false);
  createResource(() => registration().then((found) => setOn(found.mail)));
  const address = draftOf("account.email", () => me().email ?? "");
  const password = createProof();
  const [errors, setErrors] = createSignal<Record<string, string>>({});
  const submit = async () => {
    setErrors({});
    const email = address().trim() || null;
    try {
      await changeAccount({ email, password: password() });
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      if (error.fields.email || error.fields.password) setErrors(error.fields);
      else say(error.message, true);
      return;
    }
    address.clear();
    password.set("");
    say(email ? text.sent : text.removed);
  };
  const hint = () => (address.changed() || !me().email ? undefined : me().verified ? text.confirmed : text.waiting);
  return (
    <Show when={on()}>
      <form
        class={styles.part}
        novalidate
        onSubmit={(event) => {
          event.preventDefault();
          void holdButton(submit());
        }}
      >
        <h2>{text.title}</h2>
        <p class="soft">{text.intro}</p>
        <TextField label={text.label} inputmode="email" autocapitalize="none" spellcheck={false} autocomplete="email" maxlength="254" hint={hint()} error={errors().email} value={address()} onInput={(event) => address.set(event.currentTarget.value)} />
        <Show
          when={address.changed()}
          fallback={
            <Show when={me().email && !me().verified}>
              <div>
                <Button onClick={() => void attempt(resendConfirmation).then((done) => done && say(text.sent))}>{text.again}</Button>
              </div>
            </Show>
          }
        >
          <ProofField proof={password} error={errors().password} />
          <div>
            <Button type="submit" kind="primary" disabled={!password()}>
              {address().trim() ? text.save : text.remove}
            </Button>
          </div>
        </Show>
      </form>
    </Show>
  );
}

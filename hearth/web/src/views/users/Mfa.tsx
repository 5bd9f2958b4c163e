// Two-factor authentication: an authenticator app, and recovery codes.
import { createEffect, createSignal, type JSX, Show } from "solid-js";
import { disableTotp, drawSecret, enableTotp, regenerateRecoveryCodes } from "../../actions/users/mfa.ts";
import { base32 } from "../../core/users/base32.ts";
import { Refusal } from "../../core/api/refusal.ts";
import { entry } from "../../i18n/entry.ts";
import { settings } from "../../i18n/settings.ts";
import { signIn } from "../../i18n/signIn.ts";
import { draftOf } from "../../parts/shell/drafts.ts";
import { BackupCodes } from "../../parts/users/BackupCodes.tsx";
import { createProof, ProofDialog, ProofField } from "../../parts/users/Proof.tsx";
import { SecondFactorField } from "../../parts/users/SecondFactorField.tsx";
import { me } from "../../store/users/session.ts";
import { Button } from "../../ui/Button.tsx";
import { holdButton } from "../../ui/clicks/pending.ts";
import { TextField } from "../../ui/Field.tsx";
import { attempt, say } from "../../ui/toast.tsx";
import styles from "../settings/Settings.module.css";

const text = settings.second;

export default function Mfa(): JSX.Element {
  // As a draft, the secret is still the same after a proof at a provider.
  const secret = draftOf("security.secret", () => "");
  const setSecret = secret.set;
  const [drawn, setDrawn] = createSignal<{ url: string; image: string }>();
  createEffect(() => {
    const now = secret();
    setDrawn();
    if (now) void attempt(() => drawSecret(now).then((found) => now === secret() && setDrawn(found)));
  });
  const regenerating = draftOf("security.regenerate", () => "");
  const password = createProof();
  const [code, setCode] = createSignal("");
  const [codes, setCodes] = createSignal<string[]>([]);
  const [errors, setErrors] = createSignal<Record<string, string>>({});
  const spaced = () => secret().replace(/(.{4})/g, "$1 ").trim();
  const submit = async () => {
    setErrors({});
    try {
      if (me().mfa_enabled) {
        await disableTotp(code());
        setCodes([]);
        say(text.turnedOff);
      } else setCodes(await enableTotp(password(), secret(), code()));
      password.set("");
      setCode("");
      setSecret("");
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      if (Object.keys(error.fields).length) setErrors(error.fields);
      else say(error.message, true);
    }
  };
  const form = (
    <form
      class={styles.part}
      onSubmit={(event) => {
        event.preventDefault();
        void holdButton(submit());
      }}
    >
      <h2>{text.title}</h2>
      <Show when={codes().length}>
        <BackupCodes codes={codes()} />
      </Show>
      <Show
        when={!me().mfa_enabled}
        fallback={
          <>
            <p class="soft">{text.on}</p>
            <SecondFactorField hint={entry.second.intro} error={errors().code} value={code()} onInput={(event) => setCode(event.currentTarget.value)} />
            <div class={styles.actions}>
              <Button type="submit" kind="bad" disabled={!code()}>
                {text.turnOff}
              </Button>
              <Button onClick={() => regenerating.set("open")}>{text.regenerate}</Button>
            </div>
          </>
        }
      >
        <Show
          when={secret()}
          fallback={
            <>
              <p class="soft">{text.intro}</p>
              <div>
                <Button onClick={() => setSecret(base32(crypto.getRandomValues(new Uint8Array(20))))}>{text.setUp}</Button>
              </div>
            </>
          }
        >
          <div class={styles.qr}>
            <span>
              <Show when={drawn()}>{(one) => <img src={one().image} alt={signIn.qr} />}</Show>
            </span>
            <div>
              <p>{signIn.scan}</p>
              <p class="soft">{text.key({ link: <a href={drawn()?.url}>{text.open}</a> })}</p>
              <code>{spaced()}</code>
            </div>
          </div>
          <ProofField proof={password} error={errors().password} />
          <TextField label={text.code} inputmode="numeric" autocomplete="one-time-code" error={errors().code} value={code()} onInput={(event) => setCode(event.currentTarget.value)} />
          <div class={styles.actions}>
            <Button type="submit" kind="primary" disabled={!password() || !code()}>
              {text.turnOn}
            </Button>
            <Button kind="quiet" onClick={() => setSecret("")}>
              {settings.cancel}
            </Button>
          </div>
        </Show>
      </Show>
    </form>
  );
  return (
    <>
      {form}
      <Show when={regenerating()}>
        <ProofDialog title={text.regenerate} intro={text.regenerateWarning} action={text.generate} run={(proof) => regenerateRecoveryCodes(proof).then(setCodes)} onClose={regenerating.clear} />
      </Show>
    </>
  );
}

// The own account: its username and data, and the ways to log in.
import { createSignal, type JSX, Show, Suspense } from "solid-js";
import { changeAccount, type Profile } from "../../actions/users/session.ts";
import { loadWaysIn } from "../../actions/users/signIn.ts";
import { Refusal, reasonOf } from "../../core/api/refusal.ts";
import { normalUsername } from "../../core/users/account.ts";
import { profile } from "../../i18n/profile.ts";
import { settings } from "../../i18n/settings.ts";
import { signIn } from "../../i18n/signIn.ts";
import { draftOf } from "../../parts/shell/drafts.ts";
import { Face } from "../../parts/users/Face.tsx";
import { createProof, ProofField } from "../../parts/users/Proof.tsx";
import { me, myId } from "../../store/users/session.ts";
import { userName } from "../../store/users/users.ts";
import { waysIn } from "../../store/users/waysIn.ts";
import { Button } from "../../ui/Button.tsx";
import { holdButton } from "../../ui/clicks/pending.ts";
import { TextField } from "../../ui/Field.tsx";
import { navigate } from "../../ui/router.ts";
import { say } from "../../ui/toast.tsx";
import { DataExport, Deletion, DisableAccount } from "./OwnData.tsx";
import styles from "../settings/Settings.module.css";
import { OperatorResets, Passkeys, Providers, Recovery } from "./WaysIn.tsx";
import Email from "./Email.tsx";
import { FormerGuilds } from "./FormerGuilds.tsx";
import Mfa from "./Mfa.tsx";
import { SecureAccount } from "./security/SecureAccount.tsx";

/** Return a function that saves changes of the account, and the errors of its last run by field. */
function useSaving(): [(change: Profile, done: string) => Promise<boolean>, () => Record<string, string>] {
  const [errors, setErrors] = createSignal<Record<string, string>>({});
  const save = async (change: Profile, done: string) => {
    setErrors({});
    try {
      await changeAccount(change);
      say(done);
      return true;
    } catch (error) {
      if (error instanceof Refusal && Object.keys(error.fields).length) setErrors(error.fields);
      else say(reasonOf(error), true);
      return false;
    }
  };
  return [save, errors];
}

export function Account(): JSX.Element {
  const text = settings.account;
  const username = draftOf("account.username", () => me().username);
  const isRenamed = () => normalUsername(username()) !== me().username;
  const password = createProof();
  const [save, errors] = useSaving();
  const submit = async () => {
    if (!(await save({ username: username().trim(), password: password() }, settings.saved))) return;
    username.clear();
    password.set("");
  };
  return (
    <div class={styles.section}>
      <form
        class={styles.fields}
        onSubmit={(event) => {
          event.preventDefault();
          void holdButton(submit());
        }}
      >
        <h1>{settings.tabs.account}</h1>
        <div class={styles.saving}>
          <Face id={myId()} size={64} />
          <b class="grow cut">{userName(me())}</b>
          <Button onClick={() => navigate("/settings/profile")}>{profile.edit}</Button>
        </div>
        <TextField label={text.username} hint={text.usernameHint} autocapitalize="none" spellcheck={false} maxlength="32" error={errors().username} value={username()} onInput={(event) => username.set(event.currentTarget.value)} />
        <Show when={isRenamed()}>
          <ProofField proof={password} hint={text.passwordHint} error={errors().password} />
        </Show>
        <div>
          <Button type="submit" kind="primary" disabled={!isRenamed()}>
            {settings.save}
          </Button>
        </div>
      </form>
      <Suspense>
        <Email />
      </Suspense>
      <FormerGuilds />
      <DataExport />
      <DisableAccount />
      <Deletion />
    </div>
  );
}

export function Security(): JSX.Element {
  const text = settings.security;
  const old = createProof();
  const hasPassword = () => waysIn()?.password ?? true;
  const [next, setNext] = createSignal("");
  const [save, errors] = useSaving();
  const submit = async () => {
    if (!(await save({ password: old(), new_password: next() }, text.changed))) return;
    old.set("");
    setNext("");
    loadWaysIn().catch(() => {});
  };
  return (
    <div class={styles.section}>
      <h1>{settings.tabs.security}</h1>
      <OperatorResets resets={waysIn()?.operator_resets} />
      <form
        style={{ display: waysIn()?.ssoOnly ? "none" : undefined }}
        class={styles.part}
        onSubmit={(event) => {
          event.preventDefault();
          void holdButton(submit());
        }}
      >
        <h2>{text.password}</h2>
        <Show when={!hasPassword()}>
          <p class="soft">{signIn.password.none}</p>
        </Show>
        {/* Password managers need the username beside the password. */}
        <input class="unseen" type="text" autocomplete="username" value={me().username} readonly tabindex="-1" aria-hidden="true" />
        <ProofField proof={old} error={errors().password} />
        <TextField label={text.fresh} type="password" autocomplete="new-password" minlength="8" required hint={text.freshHint} error={errors().new_password} value={next()} onInput={(event) => setNext(event.currentTarget.value)} />
        <div>
          <Button type="submit" disabled={!old() || next().length < 8}>
            {hasPassword() ? text.change : signIn.password.set}
          </Button>
        </div>
      </form>
      <Show when={waysIn()}>
        {(ways) => (
          <>
            <Show when={!ways().ssoOnly || ways().passkeys.length}>
              <Passkeys ways={ways()} />
            </Show>
            <Show when={!ways().password && !ways().ssoOnly && (ways().passkeys.length || ways().recovery_key)}>
              <Recovery ways={ways()} />
            </Show>
            <Providers ways={ways()} />
          </>
        )}
      </Show>
      <Suspense>
        <Mfa />
      </Suspense>
      <SecureAccount />
    </div>
  );
}

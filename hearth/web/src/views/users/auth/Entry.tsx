// The way in: log in or create an account, freely or by a claim, invite or reset link.
import { createEffect, createSignal, type JSX, Match, Show, Switch } from "solid-js";
import { unconfirmed } from "../../../actions/shell/once.ts";
import { checkResetLink, enterWithPasskey, type PasskeyOutcome, register, registerWithPasskey, resetPassword } from "../../../actions/users/entry.ts";
import { prepareReview } from "../../../actions/users/security.ts";
import { logIn, logInWithCode, type Registration, registration, type Ticket } from "../../../actions/users/session.ts";
import { pendingClaim } from "../../../actions/users/loginCode.ts";
import { checkClaimLink } from "../../../actions/users/signIn.ts";
import type { ResetLinkStatusObject } from "../../../core/api/schema.ts";
import { problems, suggestUsername } from "../../../core/users/account.ts";
import { userIdOf } from "../../../core/users/tokens.ts";
import { hasAuthenticator, passkeysWork } from "../../../core/users/passkeys.ts";
import { Refusal } from "../../../core/api/refusal.ts";
import { entry as text } from "../../../i18n/entry.ts";
import { signIn } from "../../../i18n/signIn.ts";
import { awaited } from "../../../store/oauth/awaited.ts";
import { movingBy } from "../../../store/imports/moving.ts";
import { takeRestoring } from "../../../store/console/restoring.ts";
import { session, token } from "../../../store/users/session.ts";
import { unsavedKey } from "../../../store/users/unsavedKey.ts";
import { Button } from "../../../ui/Button.tsx";
import { SelectField, TextField } from "../../../ui/Field.tsx";
import { follow, navigate, path } from "../../../ui/router.ts";
import { AlreadyLoggedIn } from "./AlreadyLoggedIn.tsx";
import { Brand } from "./Brand.tsx";
import styles from "./Entry.module.css";
import { arrive, InvitedTo, lookUp } from "../../guilds/Invite.tsx";
import { OtherWays } from "./OtherWays.tsx";
import { SaveKey } from "./SaveKey.tsx";
import { createResource } from "../../../ui/loading/resource.ts";
import { REVIEW_PATH } from "../../../parts/users/securing.ts";
import { SecondFactorField } from "../../../parts/users/SecondFactorField.tsx";
import { LegalLinks } from "../../../parts/shell/LegalLinks.tsx";
import { Placeholder } from "../../../parts/shell/LoadStatus.tsx";
import { serverName } from "../../../store/shell/identity.ts";

export type Kind = "login" | "register" | "claim" | "invite" | "reset";

/** The form that the page shows. */
type Step = "log" | "create" | "claim" | "reset" | "second" | "closed";

/** Leave the form after a login. */
async function proceed(kind: Kind, code: string, password = ""): Promise<void> {
  if (kind === "reset" && (await prepareReview(password))) return navigate(REVIEW_PATH, { replace: true });
  // The owner of a new server has no community yet.
  if (kind === "claim" && path() === "/") navigate("/welcome#new", { replace: true });
  else await arrive(kind === "invite" ? code : undefined);
}

export default function Entry(props: { kind: Kind; code: string }): JSX.Element {
  const [recoveryKey, setRecoveryKey] = createSignal(unsavedKey());
  // A phone that has discarded the waiting page can reopen the app at its start.
  if (props.kind === "login" && pendingClaim()) queueMicrotask(() => navigate("/login/code", { replace: true }));
  return (
    <Show when={recoveryKey() !== undefined} fallback={<Form kind={props.kind} code={props.code} onRecoveryKey={setRecoveryKey} />}>
      <SaveKey value={recoveryKey() ?? ""} onDone={() => proceed(props.kind, props.code)} />
    </Show>
  );
}

function Form(props: { kind: Kind; code: string; onRecoveryKey: (key: string) => void }): JSX.Element {
  /** The account of a registration or reset whose response this browser never got. */
  const unconfirmedName = unconfirmed()?.name;
  const [ticket, setTicket] = createSignal<Ticket | null>(null);
  const [known, setKnown] = createSignal(props.kind === "login");
  const [username, setUsername] = createSignal(unconfirmedName ?? movingBy(props.code)?.username ?? "");
  const [displayName, setDisplayName] = createSignal("");
  const [password, setPassword] = createSignal("");
  const [code, setCode] = createSignal("");
  const [errors, setErrors] = createSignal<Record<string, string>>({});
  const restored = takeRestoring() && session.reason !== "";
  const [error, setError] = createSignal(restored ? "" : session.reason);
  const [busy, setBusy] = createSignal(false);
  // A signal and no resource: a resource would replace the form by a splash screen, and the field would lose the focus.
  const [server, setServer] = createSignal<Registration>();
  // Anybody can guess a vanity address, so it is no ticket for an account.
  const guessable = () => invite()?.found && invite()?.found?.guild.vanity_url_code === invite()?.found?.code;
  const mode = () => (server()?.mode === "invite" && guessable() ? "closed" : server()?.mode);
  createResource(() => registration().then(setServer));
  /** Whether a reset link also needs a code of the second factor. */
  const [guarded, setGuarded] = createSignal(false);
  const invite = lookUp(() => (props.kind === "invite" ? props.code : null));
  const invited = () => props.kind === "invite";
  /** Whether this form is a part of the setup. */
  const settingUp = () => props.kind === "claim" && path() === "/welcome" && !returning();
  /** Whether the link comes from an operator in the console. */
  const appointed = () => props.kind === "claim" && path() === "/console" && !returning();
  /** The code of a claim or reset link that no longer works. */
  const [spent, setSpent] = createSignal<string>();
  const [checked, setChecked] = createSignal<{ link: string; status: ResetLinkStatusObject }>();
  /** The account of a reset link. The form waits for it, so that nobody sets a password without seeing whose it is. */
  const account = () => (checked()?.link === props.code ? checked()?.status : undefined);
  /** Set only if the server asks its first account who can create communities. */
  const [creators, setCreators] = createSignal<string>();
  createEffect(() => {
    const claim = props.kind === "claim" && props.code;
    if (claim) checkClaimLink(claim).then((link) => (link.valid ? link.asks_guild_creators && setCreators("operators") : setSpent(claim)), () => {});
  });
  let latestLink = "";
  createResource(() => props.kind === "reset" && props.code, async (link) => {
    latestLink = link;
    const status = await checkResetLink(link);
    if (link !== latestLink) return;
    if (!status.username) return void setSpent(link);
    setUsername(status.username);
    setChecked({ link, status });
  });
  /** Whether the lost request has probably used up the link, so that only the login remains. */
  const returning = () => !!unconfirmedName && (spent() === props.code || invite()?.found === null);
  const expired = () => {
    if (returning()) return undefined;
    if (spent() === props.code && props.kind === "reset") return { title: text.claim.spent, reason: text.reset.spent };
    if (spent() === props.code) return { title: text.claim.spent, reason: appointed() ? text.claim.spentOperator : text.claim.spentIntro };
    return invite()?.found === null ? invite() : undefined;
  };

  const earlierUserId = userIdOf(token());
  /** Return why the session that this page began with must end first, if it must. */
  const conflict = () => {
    if (!earlierUserId || userIdOf(token()) !== earlierUserId || expired()) return undefined;
    if (props.kind === "claim") return text.loggedIn.claim;
    return account() && account()?.user_id !== earlierUserId ? text.loggedIn.reset({ name: username() }) : undefined;
  };

  const step = (): Step => {
    if (ticket()) return "second";
    if (returning()) return "log";
    if (props.kind === "claim" || props.kind === "reset") return props.kind;
    if (known() || (invited() && mode() === "closed")) return "log";
    return invited() || !mode() || mode() === "open" ? "create" : "closed";
  };
  const creating = () => step() === "create" || step() === "claim";
  /** Whether the page has only the providers' buttons. Links from the CLI still take a password. */
  const onlyProviders = () => !!server()?.sso_only && (step() === "log" || step() === "closed" || appointed());
  const hasPasskeys = () => !expired() && !onlyProviders() && passkeysWork(server()?.passkey_origin);
  const canChoose = () => creating() && hasPasskeys() && !server()?.sso_only;
  const [prefersPasskey, setPrefersPasskey] = createSignal<boolean>();
  // An operator starts with a password, because a new server's address often changes.
  const isClaim = props.kind === "claim";
  void hasAuthenticator().then((has) => setPrefersPasskey((chosen) => chosen ?? (has && !isClaim)));
  const byPasskey = () => canChoose() && prefersPasskey();
  /** A provider through which this visitor can get an account. */
  const admitting = () => server()?.providers.find((one) => one.mode === "open" || (one.mode === "invite" && invited() && !guessable()));
  /** People type their real name as the username. It becomes the display name. */
  const splitName = () => {
    const suggested = creating() && suggestUsername(username());
    if (!suggested) return;
    if (!displayName()) setDisplayName(username().trim().replace(/^@/, ""));
    setUsername(suggested);
  };
  const title = () => {
    const lost = expired();
    if (lost) return lost.title;
    if (settingUp()) return text.claim.inSetup;
    if (appointed()) return text.claim.operator;
    if (step() === "reset" && account()) return text.reset.titleFor({ name: username() });
    if (step() === "closed" && admitting()) return text.create.title;
    if (step() === "closed") return mode() === "invite" ? text.create.inviteOnly : text.create.closed;
    if (!invited() || step() === "second") return text[step() as Exclude<Step, "closed">].title;
    const found = invite()?.found;
    return found ? text.invite.title({ community: found.guild.name }) : text.invite.unknown;
  };
  const intro = () => {
    const lost = expired();
    if (lost) return lost.reason;
    if (appointed()) return text.claim.operatorIntro;
    if (step() === "create" && byPasskey()) return signIn.signup.intro;
    if (step() === "reset" && account()?.restores_email) return text.reset.restoresEmail;
    if (step() === "reset" && server()?.sso_only) return text.reset.ssoOnly;
    if (step() === "log" && restored && !onlyProviders()) return text.restored;
    if (step() === "log" && !invited() && awaited()) return text.awaited;
    const provider = admitting()?.name;
    if (step() === "closed" && provider) return text.create.byProvider({ provider });
    if (step() === "closed") return mode() === "invite" ? text.create.inviteOnlyIntro : text.create.closedIntro;
    if (!invited() || step() === "second") return text[step() as Exclude<Step, "closed">].intro;
    if (step() === "create") return text.invite.create;
    if (onlyProviders() && provider) return text.invite.logIn;
    if (mode() === "closed" && provider) return text.invite.byProvider({ provider });
    return mode() === "closed" ? text.invite.noNew : text.invite.logIn;
  };
  const action = () => {
    if (!invited() || step() === "second") return text[step() as Exclude<Step, "closed">].action;
    return step() === "create" ? text.invite.createAction : text.invite.logInAction;
  };
  createEffect(() => {
    if (!conflict()) document.title = `${title()} · ${serverName()}`;
  });

  const inviteCode = () => (invited() ? props.code : undefined);
  const providers = () => {
    const all = expired() ? [] : (server()?.providers ?? []);
    if (onlyProviders()) return all;
    if (step() === "closed") return all.filter((one) => one.mode === "open");
    return step() === "log" || creating() ? all : [];
  };
  const withPasskey = () => step() === "log" && hasPasskeys();
  let recoveryKey: string | undefined;
  const afterPasskey = (outcome: PasskeyOutcome) => {
    recoveryKey = outcome.recoveryKey;
    setTicket(outcome.ticket ?? null);
  };

  const run = async () => {
    const [name, now] = [username().trim(), step()];
    if (now === "second") return logInWithCode((ticket() as Ticket).ticket, code());
    if (now === "reset") {
      const link = props.code;
      const next = await resetPassword(link, name, password(), code());
      if (setGuarded(next?.ticket === link)) return;
      setCode("");
      return setTicket(next);
    }
    const global_name = displayName().trim() || undefined;
    const extra = now === "claim" ? { claim: props.code, global_name, guild_creators: creators() } : { invite: inviteCode(), global_name };
    if (byPasskey()) return afterPasskey(await registerWithPasskey(name, extra));
    if (creating()) return setTicket(await register(name, password(), extra));
    setTicket(await logIn(name, password()));
  };
  const submit = async () => {
    setError("");
    const wrong: Record<string, string> = creating() ? problems(username(), byPasskey() ? undefined : password()) : {};
    setErrors(wrong);
    if (!Object.keys(wrong).length) await send(run);
  };
  const send = async (work: () => Promise<unknown>) => {
    setError("");
    setErrors({});
    setBusy(true);
    const { kind, code: link, onRecoveryKey } = props;
    try {
      await work();
      if (recoveryKey !== undefined) return onRecoveryKey(recoveryKey);
      if (session.phase !== "out" && !guarded()) await proceed(kind, link, password());
      if (session.phase !== "out" && restored) navigate("/console/backups", { replace: true });
    } catch (failure) {
      if (!(failure instanceof Refusal)) throw failure;
      const { login: _, ...fields } = failure.fields;
      // The server says the same about a wrong name and a wrong password. One message is enough.
      setErrors(fields);
      if (!["username", "password", "code", "global_name"].some((field) => fields[field])) setError(failure.message);
    } finally {
      setBusy(false);
    }
  };

  const page = () => (
    <main class={styles.page}>
      <form
        class={settingUp() ? `${styles.card} ${styles.wide}` : styles.card}
        novalidate
        onSubmit={(event) => {
          event.preventDefault();
          void submit();
        }}
      >
        <Brand step={settingUp() ? 1 : undefined} />
        <Show when={invite()?.found}>{(found) => <InvitedTo invite={found()} />}</Show>
        <div>
          <h1>{title()}</h1>
          <p class="soft">{intro()}</p>
        </div>
        <Show
          when={!expired() && step() !== "closed" && !onlyProviders() && (step() !== "reset" || account())}
          fallback={
            <>
              <Show when={providers().length && error()}>
                <p class="bad" role="alert">
                  {error()}
                </p>
              </Show>
              <Show when={expired() || (step() === "closed" && !onlyProviders())}>
                <Button kind="primary" wide onClick={() => navigate("/login")}>
                  {text.log.action}
                </Button>
              </Show>
            </>
          }
        >
          <Show when={step() !== "second"}>
            {/* Password managers need the username beside the password. */}
            <Show when={step() !== "reset"} fallback={<input class="unseen" type="text" autocomplete="username" value={username()} readonly tabindex="-1" aria-hidden="true" />}>
              <TextField
                label={text.username}
                name="username"
                autocomplete="username"
                autocapitalize="none"
                spellcheck={false}
                required
                ref={(element: HTMLInputElement) => queueMicrotask(() => element.focus())}
                hint={step() === "log" ? undefined : text.usernameHint}
                error={errors().username}
                value={username()}
                onInput={(event) => setUsername(event.currentTarget.value)}
                onBlur={splitName}
              />
            </Show>
            <Show when={!byPasskey()}>
              <TextField
                label={step() === "reset" ? text.newPassword : text.password}
                name="password"
                type="password"
                autocomplete={step() === "log" ? "current-password" : "new-password"}
                required
                hint={step() === "log" ? undefined : text.passwordHint}
                error={errors().password}
                value={password()}
                onInput={(event) => {
                  setPassword(event.currentTarget.value);
                  // The field must not vanish if the server's options arrive late.
                  if (creating()) setPrefersPasskey(false);
                }}
              />
            </Show>
          </Show>
          <Show when={creating()}>
            <TextField
              label={text.displayName}
              name="nickname"
              autocomplete="nickname"
              hint={text.displayNameHint}
              error={errors().global_name}
              value={displayName()}
              onInput={(event) => setDisplayName(event.currentTarget.value)}
            />
          </Show>
          <Show when={creators()}>
            <SelectField
              label={text.claim.creators}
              hint={text.claim.creatorsHint}
              options={[["operators", text.claim.onlyOperators], ["everyone", text.claim.everyone]]}
              value={creators()}
              onChange={(event) => setCreators(event.currentTarget.value)}
            />
          </Show>
          <Show when={step() === "second" || guarded()}>
            <SecondFactorField
              required
              ref={(element: HTMLInputElement) => queueMicrotask(() => element.focus())}
              hint={guarded() ? text.second.intro : undefined}
              error={errors().code}
              value={code()}
              onInput={(event) => setCode(event.currentTarget.value)}
            />
          </Show>
          <Show when={error()}>
            <p class="bad" role="alert">
              {error()}
            </p>
          </Show>
          <Button type="submit" kind="primary" wide icon={byPasskey() ? "key" : undefined} busy={busy()}>
            {action()}
          </Button>
          <Show when={canChoose()}>
            <Button wide disabled={busy()} onClick={() => (setError(""), setPrefersPasskey(!byPasskey()))}>
              {byPasskey() ? signIn.signup.usePassword : signIn.signup.usePasskey}
            </Button>
          </Show>
        </Show>
        <OtherWays
          providers={providers()}
          signup={props.kind === "claim" ? { claim: props.code, guild_creators: creators() } : { invite: inviteCode() }}
          alone={onlyProviders()}
          busy={busy()}
          run={(work) => void send(work)}
          onPasskey={withPasskey() ? () => void send(() => enterWithPasskey().then(afterPasskey)) : undefined}
          withCode={props.kind === "login" && step() === "log" && !onlyProviders()}
        />
        <Switch>
          <Match when={step() === "second"}>
            <Button kind="quiet" onClick={() => setTicket(null)}>
              {text.back}
            </Button>
          </Match>
          <Match when={invited() && !expired() && !returning() && mode() !== "closed"}>
            <Button kind="quiet" onClick={() => setKnown(!known())}>
              {known() ? text.invite.noAccount : text.invite.hasAccount}
            </Button>
          </Match>
          <Match when={props.kind === "login" && !onlyProviders()}>
            <p class={styles.foot}>
              <Show when={mode() === "open"}>
                <span>{text.log.noAccount({ link: <a href="/register" onClick={follow}>{text.log.create}</a> })}</span>
              </Show>
              <Show when={mode() === "invite" && !providers().some((one) => one.mode === "open")}>
                <span>{text.log.byInvite}</span>
              </Show>
              <Show when={server()?.mail} fallback={<span>{text.log.forgot}</span>}>
                <a href="/forgot" onClick={follow}>{text.log.forgotLink}</a>
              </Show>
              <a href="/login/recover" onClick={follow}>{signIn.recovery.use}</a>
            </p>
          </Match>
          <Match when={props.kind === "register" && step() === "create"}>
            <p class={styles.foot}>
              <span>{text.create.hasAccount({ link: <a href="/login" onClick={follow}>{text.create.logIn}</a> })}</span>
            </p>
          </Match>
        </Switch>
      </form>
      <LegalLinks />
    </main>
  );
  return (
    <Switch fallback={page()}>
      <Match when={conflict()}>{(reason) => <AlreadyLoggedIn intro={reason()} />}</Match>
      {/* The invite may be a guest link, which must not ask for an account even for a moment. */}
      <Match when={invited() && !invite()}>
        <main class="splash">
          <Placeholder />
        </main>
      </Match>
    </Switch>
  );
}

// The page to which a provider sends people back. It asks for a code or a username if the log-in needs one.
import { createEffect, createSignal, type JSX, Match, Show, Switch } from "solid-js";
import { logInWithCode, registration, type Ticket } from "../../../actions/users/session.ts";
import { finishVisit, isRepeatedCallback, logInAfterSignup, type Newcomer, registerNewcomer, takeVisit } from "../../../actions/users/signIn.ts";
import { reasonOf, Refusal } from "../../../core/api/refusal.ts";
import { suggestUsername } from "../../../core/users/account.ts";
import { entry } from "../../../i18n/entry.ts";
import { signIn } from "../../../i18n/signIn.ts";
import { movingBy } from "../../../store/imports/moving.ts";
import { Button } from "../../../ui/Button.tsx";
import { TextField } from "../../../ui/Field.tsx";
import { navigate } from "../../../ui/router.ts";
import { sending } from "../../../ui/sending.ts";
import { say } from "../../../ui/toast.tsx";
import styles from "./Entry.module.css";
import { arrive } from "../../guilds/Invite.tsx";
import { LegalLinks } from "../../../parts/shell/LegalLinks.tsx";
import { Brand } from "./Brand.tsx";
import { serverName } from "../../../store/shell/identity.ts";

const text = signIn.back;
const SSO_GROUP_REQUIRED = 990022;

export default function Sso(props: { provider: string }): JSX.Element {
  const query = new URLSearchParams(location.search);
  // The provider's answer stays out of the browser's history.
  history.replaceState(history.state, "", location.pathname);
  const isRepeated = isRepeatedCallback(query);
  const visit = isRepeated ? null : takeVisit();
  const provider = visit?.name ?? "";
  const [failure, setFailure] = createSignal("");
  const [second, setSecond] = createSignal<Ticket | null>();
  const [newcomer, setNewcomer] = createSignal<Newcomer>();
  const [typed, setTyped] = createSignal("");
  const [denied, setDenied] = createSignal(false);
  const [ssoOnly, setSsoOnly] = createSignal(false);
  registration().then((server) => setSsoOnly(!!server.sso_only), () => {});
  const leave = () => {
    if (visit?.inPopup) window.close();
    navigate(visit?.from ?? "/login", { replace: true });
  };

  const openSetup = () => navigate(visit?.to || "/welcome#new", { replace: true });

  const finish = async () => {
    if (isRepeated) return queueMicrotask(() => navigate("/", { replace: true }));
    if (!visit) return setFailure(text.otherBrowser);
    if (!query.get("code")) return setFailure(text.refused({ provider }));
    const needed = await finishVisit(visit, props.provider, query);
    if (needed.newcomer) setTyped(movingBy(visit.invite)?.username || needed.newcomer.username);
    if (setSecond(needed.second) || setNewcomer(needed.newcomer)) return;
    if (visit.purpose === "link") say(text.linked({ provider }));
    if (visit.claim && visit.afterSignup) return openSetup();
    if (visit.claim) say(text.claimUnused, true);
    return visit.purpose === "login" ? arrive(visit.invite, visit.from) : leave();
  };
  finish().catch((error) => {
    setDenied(error instanceof Refusal && error.code === SSO_GROUP_REQUIRED);
    setFailure(reasonOf(error));
  });

  const mayCreate = () => (newcomer() && visit?.claim) || newcomer()?.mode === "open" || (newcomer()?.mode === "invite" && !!visit?.invite);
  let isUnconfirmed = false;
  const { busy, error, send } = sending(async () => {
    const [ticket, person, provider] = [second(), newcomer(), props.provider];
    if (ticket) await logInWithCode(ticket.ticket, typed());
    else if (person && visit) {
      try {
        await registerNewcomer(person, setTyped(suggestUsername(typed()) ?? typed().trim()), visit);
      } catch (refusal) {
        if (!(refusal instanceof Refusal)) throw refusal;
        if (isUnconfirmed && refusal.fields.ticket) return logInAfterSignup(provider, visit);
        isUnconfirmed ||= refusal.passing;
        throw refusal;
      }
    }
    if (person && visit?.claim) return openSetup();
    if (visit?.claim) say(text.claimUnused, true);
    await arrive(visit?.invite, visit?.from);
  });
  const words = (): { title: string; intro: string } => {
    if (denied()) return { title: text.denied, intro: text.deniedIntro({ provider }) };
    if (failure()) return { title: text.failed, intro: failure() };
    if (second()) return entry.second;
    if (mayCreate()) return { title: text.create, intro: text.createIntro({ provider }) };
    if (!newcomer()) return { title: text.waiting, intro: "" };
    return { title: text.unknown, intro: newcomer()?.mode === "invite" ? entry.create.inviteOnlyIntro : entry.create.closedIntro };
  };
  createEffect(() => {
    document.title = `${words().title} · ${serverName()}`;
  });
  const field = (more: { label: string; hint?: string } & JSX.InputHTMLAttributes<HTMLInputElement>, action: string) => (
    <>
      <TextField {...more} required ref={(element: HTMLInputElement) => queueMicrotask(() => element.focus())} error={error()} value={typed()} onInput={(event) => setTyped(event.currentTarget.value)} />
      <Button type="submit" kind="primary" wide busy={busy()}>
        {action}
      </Button>
    </>
  );
  return (
    <main class={styles.page}>
      <form
        class={styles.card}
        onSubmit={(event) => {
          event.preventDefault();
          void send();
        }}
      >
        <Brand />
        <div aria-live="polite">
          <h1>{words().title}</h1>
          <p class="soft">{words().intro}</p>
        </div>
        <Switch>
          <Match when={second()}>{field({ label: entry.code, autocomplete: "one-time-code", autocapitalize: "none", spellcheck: false }, entry.second.action)}</Match>
          <Match when={mayCreate()}>
            {field({ label: entry.username, hint: entry.usernameHint, autocapitalize: "none", spellcheck: false }, visit?.invite ? entry.invite.createAction : entry.create.action)}
          </Match>
        </Switch>
        <Show when={failure() || second() || newcomer()}>
          <Button kind={second() || mayCreate() ? "quiet" : "primary"} wide onClick={leave}>
            {entry.back}
          </Button>
        </Show>
        <Show when={newcomer()}>
          <p class={styles.foot}>{(ssoOnly() ? text.hasAccountSsoOnly : text.hasAccount)({ provider })}</p>
        </Show>
      </form>
      <LegalLinks />
    </main>
  );
}

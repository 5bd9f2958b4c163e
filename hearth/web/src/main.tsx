// The start of the client: chooses the view for the address and for whether somebody is logged in.
import "./actions/shell/chunks.ts";
import { createEffect, createRoot, createSignal, type JSX, Match, onCleanup, Show, Suspense, Switch } from "solid-js";
import { render, setTrustedTypesPolicy } from "solid-js/web";
import { rejoinAfterReload } from "./actions/voice/rejoin.ts";
import { tellOfLimits } from "./actions/shell/limits.ts";
import { keepStatus } from "./actions/users/presence.ts";
import "./actions/guilds/shrinking.ts";
import { resume } from "./actions/users/session.ts";
import { watchAccount } from "./actions/users/watchAccount.ts";
import { duration } from "./core/time/duration.ts";
import { language } from "./i18n/index.ts";
import { common as text } from "./i18n/common.ts";
import { refusals } from "./i18n/refusals.ts";
import { LoadStatus, Placeholder } from "./parts/shell/LoadStatus.tsx";
import { land, landingPath } from "./parts/shell/landing.ts";
import { leaveForPublicPage } from "./parts/shell/publicPage.ts";
import { watchUpdates } from "./parts/shell/update.ts";
import { Authorize, CodeLogin, Console, Entry, entryOf, Guest, Invite, isOpen, MailPage, Move, Recover, Settings, Setup, Sso, TalkButton, Trust, UseTemplate, VoiceCheck, Welcome } from "./routes.ts";
import { awaited, setAwaited, wanted } from "./store/oauth/awaited.ts";
import { applyPrefs } from "./store/shell/prefs.ts";
import { session } from "./store/users/session.ts";
import { unsavedKey } from "./store/users/unsavedKey.ts";
import { painted, whenSettled } from "./store/shell/settled.ts";
import { ServerIcon } from "./parts/shell/ServerIcon.tsx";
import { guardRepeats } from "./ui/clicks/repeats.ts";
import { guardShifts } from "./ui/clicks/shifts.ts";
import { isApp } from "./ui/install.ts";
import { keepScrollPositions } from "./ui/history/scroll.ts";
import { whenStyled } from "./ui/loading/stylesheet.ts";
import { hash, navigate, path } from "./ui/router.ts";
import { guardImeKeys } from "./ui/text/ime.ts";
import { showTips } from "./ui/tips.ts";
import { declareTypeface } from "./ui/typeface.ts";
import { say, Toasts } from "./ui/toast.tsx";
import { unlockEffectsOnGesture } from "./actions/voice/autoplay.ts";
import "./ui/tokens.css";
import "./ui/base.css";
import "./ui/keyboard.ts";
import "./ui/phone.css";
import "./main.css";
// Their styles override the shared ones above.
import Shell from "./views/shell/Shell.tsx";
import { GlobalLayer } from "./views/shell/GlobalLayer.tsx";
import { keepLayoutInHistory } from "./views/shell/layoutHistory.ts";
import { isGuestPage } from "./core/shell/storage.ts";

declare global {
  interface Window {
    trustedTypes?: { createPolicy(name: string, rules: object): { createHTML(html: string): unknown } };
  }
}

// Solid creates elements only from templates that were compiled from our own source.
if (window.trustedTypes) {
  setTrustedTypesPolicy(window.trustedTypes.createPolicy("solid", { createHTML: (html: string) => html }));
}

const isView = (at: string) => /^\/(channels|console|discover|events|template|settings|welcome|oauth2\/authorize)(\/|$)/.test(at);
const isRequest = () => path().startsWith("/oauth2/");

if (isView(path())) wanted.path = path();
// The public archive's pages link to the login with the place to return to.
else if (path() === "/login") wanted.path = /^\?next=(\/channels\/[\w/]+)$/.exec(location.search)?.[1] ?? "";

function App(): JSX.Element {
  // Stays true during a log-in, so that the form can finish its work, such as joining by an invite.
  const [arriving, setArriving] = createSignal(unsavedKey() !== undefined);
  const entry = () => entryOf(path(), hash());
  createEffect(() => {
    const now = entry();
    if (isGuestPage || isOpen(path())) return;
    if (session.phase === "out") {
      setArriving(true);
      if (isRequest()) setAwaited((wanted.path = path() + location.search));
      if (!now) navigate("/login", { replace: true });
    } else if (!now) {
      setArriving(false);
      if (!isView(path())) {
        const first = awaited() || wanted.path || landingPath();
        if (!first) return;
        land(first);
      }
      setAwaited("");
      wanted.path = "";
    } else if (!arriving() && (now.kind === "login" || now.kind === "register")) navigate("/", { replace: true });
  });
  const forms = () => {
    const now = entry();
    const open = session.phase === "out" || arriving() || ["claim", "reset", "forgot", "verify", "sso", "code", "recover"].includes(now?.kind ?? "");
    return open ? now : null;
  };
  const invited = () => (session.phase === "in" && !arriving() && entry()?.kind === "invite" ? entry()?.code : undefined);
  return (
    <>
      {/* Once the app is running, the splash screen would look like a restart. */}
      <Suspense fallback={painted() ? <main class="splash"><Placeholder /></main> : <Splash />}>
        <Switch fallback={<Splash />}>
          <Match when={isGuestPage}>
            <Guest />
          </Match>
          <Match when={path() === "/setup"}>
            <Setup />
          </Match>
          <Match when={path() === "/remote"}>
            <TalkButton />
          </Match>
          <Match when={path() === "/trust"}>
            <Trust />
          </Match>
          <Match when={isOpen(path()) && path().startsWith("/move")}>
            <Move />
          </Match>
          <Match when={isOpen(path())}>
            <VoiceCheck />
          </Match>
          <Match when={forms()?.kind} keyed>
            {(kind) =>
              kind === "code" ? <CodeLogin code={forms()?.code ?? ""} /> : kind === "recover" ? <Recover /> :
              kind === "sso" ? <Sso provider={forms()?.code ?? ""} /> : kind === "forgot" || kind === "verify" ? <MailPage code={forms()?.code ?? ""} /> : <Entry kind={kind} code={forms()?.code ?? ""} />
            }
          </Match>
          <Match when={invited()} keyed>
            {(code) => <Invite code={code} />}
          </Match>
          <Match when={session.phase === "in" && isRequest()}>
            <Authorize />
          </Match>
          <Match when={session.phase === "in" && path() === "/welcome"}>
            <Welcome />
          </Match>
          <Match when={session.phase === "in" && path().startsWith("/settings")}>
            <Settings />
          </Match>
          <Match when={session.phase === "in" && path().startsWith("/console")}>
            <Console />
          </Match>
          <Match when={session.phase === "in" && path().startsWith("/template")}>
            <UseTemplate />
          </Match>
          <Match when={session.phase === "in" && isView(path())}>
            <Shell />
          </Match>
        </Switch>
      </Suspense>
      <Show when={session.phase === "in" && !forms() && !isGuestPage}>
        <Suspense>
          <GlobalLayer />
        </Suspense>
      </Show>
      <Toasts />
      <LoadStatus />
    </>
  );
}

/** Shown until there is a view. After four seconds it says what it waits for. */
function Splash(): JSX.Element {
  const [late, setLate] = createSignal(false);
  const timer = setTimeout(() => setLate(true), 4000);
  onCleanup(() => clearTimeout(timer));
  return (
    <main class="splash">
      <ServerIcon size={64} />
      <Placeholder>
        <p role="status">
          <Show when={late()} fallback={<span class="unseen">{text.loading}</span>}>
            {text.waiting}
          </Show>
        </p>
      </Placeholder>
    </main>
  );
}

/** Start the background work that a guest has no use for. */
function startAccountTasks(): void {
  whenSettled(() => import("./parts/notifications/alerts.ts").then((alerts) => alerts.startAlerts()));
  if (language !== "en") whenSettled(() => import("./actions/users/locale.ts").then((locale) => locale.adoptLanguage()));
  // Without a service worker, no page opens while the server is away.
  if (navigator.serviceWorker) whenSettled(() => import("./actions/shell/offline.ts").then((offline) => offline.prepare(isApp())));
  keepStatus();
  watchAccount();
}

function start(): void {
  createRoot(keepLayoutInHistory);
  keepScrollPositions();
  if (path() === "/" && !hash() && document.querySelector("meta[name=setup]")) navigate("/setup", { replace: true });
  applyPrefs();
  createRoot((dispose) =>
    createEffect(() => {
      // The first channel gets the bandwidth, unless the service worker already has the font.
      if (!painted() && session.phase !== "out" && !navigator.serviceWorker?.controller) return;
      declareTypeface();
      showTips();
      dispose();
    }),
  );
  // Chromium can keep the boxes that it drew before the emoji font arrived, until a font property changes.
  document.fonts.addEventListener("loadingdone", () => (document.body.style.textRendering = "optimizeLegibility"));
  guardImeKeys();
  guardRepeats();
  guardShifts();
  unlockEffectsOnGesture();
  resume();
  if (leaveForPublicPage()) return;
  if (!isGuestPage) createRoot(startAccountTasks);
  createRoot(() => rejoinAfterReload({ isApp: isApp() }));
  watchUpdates();
  tellOfLimits((seconds) => say(refusals.slowed({ time: duration(seconds) })));
  whenStyled(() => render(() => <App />, document.getElementById("root") as HTMLElement));
}

// Some browser APIs capture a stack trace. With the bundle's top level on the stack, that can make V8 parse it all again.
queueMicrotask(start);

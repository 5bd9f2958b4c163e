// The settings window: personal settings, and those of a community or an application.
import { createEffect, For, Index, type JSX, lazy, Match, on, onCleanup, onMount, Show, Suspense, Switch } from "solid-js";
import { logOut } from "../actions/session.ts";
import { settings as text } from "../i18n/settings.ts";
import { shell } from "../i18n/shell.ts";
import { Dialogs } from "../parts/Dialogs.tsx";
import { OPEN } from "../ui/open.ts";
import { applicationOf } from "../store/applications.ts";
import { guilds } from "../store/guilds.ts";
import { places } from "../store/prefs.ts";
import { session } from "../store/session.ts";
import { Button, IconButton } from "../ui/Button.tsx";
import { Icon, type IconName } from "../ui/Icon.tsx";
import { follow, match, navigate, path } from "../ui/router.ts";
import { Account, Security } from "./Account.tsx";
import { Appearance } from "./Appearance.tsx";
import { Devices } from "./Devices.tsx";
import { guildPages } from "./guildPages.ts";
import styles from "./Settings.module.css";

const VoiceSettings = lazy(() => import("./VoiceSettings.tsx"));
const Notifications = lazy(() => import("./Notifications.tsx"));
const Authorizations = lazy(() => import("./Authorizations.tsx"));
const Cases = lazy(() => import("./Cases.tsx"));
const Keys = lazy(() => import("./Keys.tsx"));
const Applications = lazy(() => import("./applications/Applications.tsx"));
const GuildSettings = lazy(() => import("./GuildSettings.tsx"));

const TABS: [tab: string, name: string, icon: IconName][] = [
  ["account", text.tabs.account, "user"],
  ["security", text.tabs.security, "key"],
  ["sessions", text.tabs.sessions, "device"],
  ["authorized", text.tabs.authorized, "check"],
  ["appearance", text.tabs.appearance, "palette"],
  ["notifications", text.tabs.notifications, "bell"],
  ["keys", text.tabs.keys, "keyboard"],
  ["voice", text.tabs.voice, "mic"],
  ["cases", text.tabs.cases, "shield"],
  ["applications", text.tabs.applications, "code"],
];
const APPLICATION_TABS: typeof TABS = [
  ["start", text.applicationTabs.start, "play"],
  ["general", text.applicationTabs.general, "pencil"],
  ["bot", text.applicationTabs.bot, "user"],
  ["add", text.applicationTabs.add, "link"],
  ["oauth2", text.applicationTabs.oauth2, "key"],
  ["commands", text.applicationTabs.commands, "code"],
  ["emoji", text.applicationTabs.emoji, "smile"],
  ["log", text.applicationTabs.log, "warning"],
];

export default function Settings(): JSX.Element {
  const guildId = () => match("/settings/guild/:guild/:tab?", path())?.guild;
  const developing = () => match("/settings/applications/:id?/:tab?", path());
  const application = () => applicationOf(developing()?.id);
  const tab = () => {
    if (developing()) return application() ? (developing()?.tab ?? "start") : "applications";
    return match("/settings/guild/:guild/:tab?", path())?.tab ?? match("/settings/:tab?", path())?.tab ?? (guildId() ? "overview" : "account");
  };
  const base = () => (guildId() ? `/settings/guild/${guildId()}` : application() ? `/settings/applications/${application()?.id}` : "/settings");
  const tabs = () => (application() ? APPLICATION_TABS : TABS);
  const groups = () => (guildId() ? guildPages(guildId() as string) : []);
  const title = () => (guildId() ? (guilds[guildId() as string]?.name ?? text.title) : (application()?.name ?? text.title));
  const close = () => navigate(guildId() ? `/channels/${guildId()}` : (places()[""] ?? "/channels/@me"));
  const keys = (event: KeyboardEvent) => {
    if (event.key === "Escape" && !document.querySelector(OPEN)) close();
  };
  addEventListener("keydown", keys);
  onCleanup(() => removeEventListener("keydown", keys));
  createEffect(() => {
    document.title = `${title()} · Hearth`;
  });
  // On phones the tabs stand in one line, which scrolls to the open one.
  let nav!: HTMLElement;
  const showTab = () => nav.querySelector("[aria-current]")?.scrollIntoView({ block: "nearest", inline: "center" });
  createEffect(on(tab, () => queueMicrotask(showTab)));
  const resized = new ResizeObserver(showTab);
  onMount(() => resized.observe(nav));
  onCleanup(() => resized.disconnect());
  return (
    <div class={styles.page}>
      <nav ref={nav} class={styles.nav} aria-label={text.title}>
        <h2 class="cut">{title()}</h2>
        <Show when={!guildId()}>
          <ul>
            <Show when={application()}>
              <li>
                <a href="/settings/applications" onClick={follow}>
                  <Icon name="back" size={18} /> {text.applicationTabs.all}
                </a>
              </li>
            </Show>
            <For each={tabs()}>{([name, words, icon]) => <Link href={`${base()}/${name}`} open={tab() === name} name={words} icon={icon} />}</For>
          </ul>
        </Show>
        <Index each={groups()}>
          {(group) => (
            <>
              <h3>{group()[0]}</h3>
              <ul aria-label={group()[0]}>
                <Index each={group()[1]}>{(page) => <Link href={`${base()}/${page().tab}`} open={tab() === page().tab} name={page().name} icon={page().icon} />}</Index>
              </ul>
            </>
          )}
        </Index>
        <Show when={!guildId() && !application()}>
          <Show when={session.me?.operator}>
            <Button kind="quiet" icon="shield" class={styles.out} onClick={() => navigate("/console")}>
              {shell.console}
            </Button>
          </Show>
          <Button kind="quiet" icon="logout" class={styles.out} onClick={() => void logOut()}>
            {text.logOut}
          </Button>
        </Show>
      </nav>
      <main class={styles.main}>
        <IconButton class={styles.close} icon="close" label={text.close} onClick={close} />
        <Show when={application()}>
          <p class={`${styles.subject} cut soft`}>{title()}</p>
        </Show>
        <Switch>
          <Match when={guildId()} keyed>
            {(id) => (
              <Suspense>
                <GuildSettings guildId={id} tab={tab()} />
              </Suspense>
            )}
          </Match>
          <Match when={developing()}>
            <Suspense>
              <Applications id={developing()?.id} tab={tab()} />
            </Suspense>
          </Match>
          <Match when={tab() === "account"}>
            <Account />
          </Match>
          <Match when={tab() === "security"}>
            <Security />
          </Match>
          <Match when={tab() === "sessions"}>
            <Devices />
          </Match>
          <Match when={tab() === "authorized"}>
            <Suspense>
              <Authorizations />
            </Suspense>
          </Match>
          <Match when={tab() === "cases"}>
            <Suspense>
              <Cases />
            </Suspense>
          </Match>
          <Match when={tab() === "keys"}>
            <Suspense>
              <Keys />
            </Suspense>
          </Match>
          <Match when={tab() === "voice"}>
            <Suspense>
              <VoiceSettings />
            </Suspense>
          </Match>
          <Match when={tab() === "notifications"}>
            <Suspense>
              <Notifications />
            </Suspense>
          </Match>
          <Match when={tab() === "appearance"}>
            <Appearance />
          </Match>
        </Switch>
      </main>
      <Dialogs />
    </div>
  );
}

function Link(props: { href: string; open: boolean; name: string; icon: IconName }): JSX.Element {
  return (
    <li>
      <a href={props.href} aria-current={props.open ? "page" : undefined} onClick={follow}>
        <Icon name={props.icon} size={18} /> {props.name}
      </a>
    </li>
  );
}

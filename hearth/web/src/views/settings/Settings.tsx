// The settings window: personal settings, and those of a community or an application.
import { createEffect, type JSX, Match, onCleanup, Show, Suspense, Switch } from "solid-js";
import { lazy } from "../../ui/loading/lazy.ts";
import { askToLogOut } from "../../parts/users/askToLogOut.ts";
import { settings as text } from "../../i18n/settings.ts";
import { shell } from "../../i18n/shell.ts";
import { DialogHost } from "../../parts/shell/DialogHost.tsx";
import { ProfileHost } from "../../parts/users/ProfileHost.tsx";
import { OPEN } from "../../ui/open.ts";
import { applicationOf } from "../../store/bots/applications.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { session } from "../../store/users/session.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import type { IconName } from "../../ui/Icon.tsx";
import { narrow } from "../../ui/media.ts";
import { match, navigate, path } from "../../ui/router.ts";
import { guildPages, type PageGroup, pageOf, USER_PAGES } from "../../parts/shell/settingsPages.ts";
import { REVIEW_PATH } from "../../parts/users/securing.ts";
import { Review } from "../users/security/Review.tsx";
import { SectionTabs } from "./SectionTabs.tsx";
import styles from "./Settings.module.css";
import { SettingsLayout } from "./SettingsLayout.tsx";
import { USER_VIEWS } from "./userPages.ts";
import { ViewerHost } from "../../parts/messages/media/ViewerHost.tsx";
import { Placeholder } from "../../parts/shell/LoadStatus.tsx";
import { serverName } from "../../store/shell/identity.ts";
import { returnToMainWindow } from "../../parts/shell/keyboard/navigation.ts";

const Applications = lazy(() => import("../bots/applications/Applications.tsx"));
const GuildSettings = lazy(() => import("../guilds/GuildSettings.tsx"));

const APPLICATION_TABS: [tab: string, name: string, icon: IconName][] = [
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
  const isReview = () => match(REVIEW_PATH, path()) !== null;
  const tab = () => {
    if (isReview()) return "security";
    if (developing()) return application() ? (developing()?.tab ?? "start") : "applications";
    return match("/settings/guild/:guild/:tab?", path())?.tab ?? match("/settings/:tab?", path())?.tab ?? (guildId() ? "overview" : "profile");
  };
  const base = () => (guildId() ? `/settings/guild/${guildId()}` : application() ? `/settings/applications/${application()?.id}` : "/settings");
  const groups = (): PageGroup[] => {
    if (guildId()) return guildPages(guildId() as string);
    return application() ? [["", APPLICATION_TABS.map(([tab, name, icon]) => ({ tab, name, icon }))]] : USER_PAGES;
  };
  const page = () => pageOf(groups(), tab());
  const title = () => (guildId() ? (guilds[guildId() as string]?.name ?? text.title) : (application()?.name ?? text.title));
  const close = () => returnToMainWindow(guildId() && `/channels/${guildId()}`);
  const keys = (event: KeyboardEvent) => {
    if (event.key !== "Escape" || document.querySelector(OPEN)) return;
    // The same key would close the question.
    event.preventDefault();
    close();
  };
  addEventListener("keydown", keys);
  onCleanup(() => removeEventListener("keydown", keys));
  createEffect(() => {
    document.title = `${title()} · ${serverName()}`;
  });
  // A mistyped address would show an empty page.
  createEffect(() => {
    if (guildId() || developing() || USER_VIEWS.has(tab())) return;
    navigate(base(), { replace: true });
  });
  const actions = (
    <Show when={!guildId() && !application()}>
      <Show when={session.me?.operator}>
        <Button kind="quiet" icon="shield" onClick={() => navigate("/console")}>
          {shell.console}
        </Button>
      </Show>
      <Button kind="quiet" icon="logout" onClick={askToLogOut}>
        {text.logOut}
      </Button>
    </Show>
  );
  return (
    <>
      <SettingsLayout
        title={title()}
        label={text.title}
        base={base()}
        groups={groups()}
        area={guildId() ? "guild" : application() ? undefined : "user"}
        currentTab={tab()}
        parent={application() && { path: "/settings/applications", name: text.applicationTabs.all }}
        actions={actions}
        closeLabel={text.close}
        onClose={close}
      >
        <main class={styles.main} tabindex={narrow() ? 0 : undefined}>
          <Show when={!narrow()}>
            <IconButton class={styles.close} icon="close" label={text.close} onClick={close} />
          </Show>
          <Show when={page()?.sections && page()}>{(tabbed) => <SectionTabs page={tabbed()} base={base()} current={tab()} />}</Show>
          <Suspense fallback={<Placeholder />}>
            <Switch>
              <Match when={guildId()} keyed>
                {(id) => <GuildSettings guildId={id} tab={tab()} />}
              </Match>
              <Match when={developing()}>
                <Applications id={developing()?.id} tab={tab()} />
              </Match>
              <Match when={isReview()}>
                <Review />
              </Match>
              <Match when={USER_VIEWS.get(tab())} keyed>
                {(Page) => <Page />}
              </Match>
            </Switch>
          </Suspense>
        </main>
      </SettingsLayout>
      <DialogHost />
      <ViewerHost />
      <ProfileHost />
    </>
  );
}

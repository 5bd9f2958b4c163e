// The settings window: personal settings, and those of a community or an application.
import { createEffect, type JSX, Match, Show, Switch } from "solid-js";
import { lazy } from "../../ui/loading/lazy.ts";
import { askToLogOut } from "../../parts/users/askToLogOut.ts";
import { settings as text } from "../../i18n/settings.ts";
import { shell } from "../../i18n/shell.ts";
import { DialogHost } from "../../parts/shell/DialogHost.tsx";
import { ProfileHost } from "../../parts/users/ProfileHost.tsx";
import { applicationOf } from "../../store/bots/applications.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { session } from "../../store/users/session.ts";
import { Button } from "../../ui/Button.tsx";
import type { IconName } from "../../ui/Icon.tsx";
import { match, navigate, path } from "../../ui/router.ts";
import { guildPages, type PageGroup, USER_PAGES } from "../../parts/shell/settingsPages.ts";
import { REVIEW_PATH } from "../../parts/users/securing.ts";
import { Review } from "../users/security/Review.tsx";
import { SettingsLayout } from "./SettingsLayout.tsx";
import { USER_VIEWS } from "./userPages.ts";
import { ViewerHost } from "../../parts/messages/media/ViewerHost.tsx";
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
  const title = () => (guildId() ? (guilds[guildId() as string]?.name ?? text.title) : (application()?.name ?? text.title));
  const close = () => returnToMainWindow(guildId() && `/channels/${guildId()}`);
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
      </SettingsLayout>
      <DialogHost />
      <ViewerHost />
      <ProfileHost />
    </>
  );
}

// The pages of the user settings. Each is at /settings/TAB.
import { type Component } from "solid-js";
import { lazy } from "../../ui/loading/lazy.ts";
import { navigation } from "../../i18n/navigation.ts";
import { settings } from "../../i18n/settings.ts";
import { userProfile } from "../../i18n/userProfile.ts";
import { Account, Security } from "../users/Account.tsx";
import { Appearance } from "./Appearance.tsx";
import { Devices } from "../users/Devices.tsx";
import type { PageLink } from "./guildPages.ts";
import type { PageGroup } from "./SettingsLayout.tsx";

interface UserPage extends PageLink {
  /** Absent if the page has routes of its own. */
  view?: Component;
}

const ProfileEditor = lazy(() => import("../users/profile/ProfileEditor.tsx"));

const names = settings.tabs;

const ACCOUNT_PAGES: UserPage[] = [
  { tab: "account", name: names.account, icon: "user", view: Account },
  { tab: "profile", name: userProfile.editor.title, icon: "pencil", view: ProfileEditor },
  { tab: "privacy", name: names.privacy, icon: "lock", view: lazy(() => import("../users/Privacy.tsx")) },
  { tab: "security", name: names.security, icon: "key", view: Security },
  { tab: "sessions", name: names.sessions, icon: "device", view: Devices },
  { tab: "authorized", name: names.authorized, icon: "check", view: lazy(() => import("../oauth/Authorizations.tsx")) },
  { tab: "cases", name: names.cases, icon: "scales", view: lazy(() => import("../moderation/Cases.tsx")) },
];

const APP_PAGES: UserPage[] = [
  { tab: "appearance", name: names.appearance, icon: "palette", view: Appearance },
  { tab: "notifications", name: names.notifications, icon: "bell", view: lazy(() => import("../notifications/Notifications.tsx")) },
  { tab: "keys", name: names.keys, icon: "keyboard", view: lazy(() => import("./Keys.tsx")) },
  { tab: "voice", name: names.voice, icon: "mic", view: lazy(() => import("../voice/VoiceSettings.tsx")) },
];

export const USER_PAGES: PageGroup<UserPage>[] = [
  [navigation.groups.user, ACCOUNT_PAGES],
  [navigation.groups.app, APP_PAGES],
  [navigation.groups.developer, [{ tab: "applications", name: names.applications, icon: "code" }]],
];

/** Return the component that shows a page. */
export function userPageView(tab: string): Component | undefined {
  return USER_PAGES.flatMap(([, pages]) => pages).find((page) => page.tab === tab)?.view;
}

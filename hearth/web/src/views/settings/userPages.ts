// The pages of the user settings. Each is at /settings/TAB.
import { type Component } from "solid-js";
import { navigation } from "../../i18n/navigation.ts";
import { settings } from "../../i18n/settings.ts";
import { userProfile } from "../../i18n/userProfile.ts";
import { Account, Security } from "../users/Account.tsx";
import { Appearance } from "./Appearance.tsx";
import { Devices } from "../users/Devices.tsx";
import type { PageLink } from "./guildPages.ts";
import type { PageGroup } from "./SettingsLayout.tsx";
import ProfileEditor from "../users/profile/ProfileEditor.tsx";
import Privacy from "../users/Privacy.tsx";
import Authorizations from "../oauth/Authorizations.tsx";
import Cases from "../moderation/Cases.tsx";
import Notifications from "../notifications/Notifications.tsx";
import Keys from "./Keys.tsx";
import VoiceSettings from "../voice/VoiceSettings.tsx";

interface UserPage extends PageLink {
  /** Absent if the page has routes of its own. */
  view?: Component;
}

const names = settings.tabs;

const ACCOUNT_PAGES: UserPage[] = [
  { tab: "account", name: names.account, icon: "user", view: Account },
  { tab: "profile", name: userProfile.editor.title, icon: "pencil", view: ProfileEditor },
  { tab: "privacy", name: names.privacy, icon: "lock", view: Privacy },
  { tab: "security", name: names.security, icon: "key", view: Security },
  { tab: "sessions", name: names.sessions, icon: "device", view: Devices },
  { tab: "authorized", name: names.authorized, icon: "check", view: Authorizations },
  { tab: "cases", name: names.cases, icon: "scales", view: Cases },
];

const APP_PAGES: UserPage[] = [
  { tab: "appearance", name: names.appearance, icon: "palette", view: Appearance },
  { tab: "notifications", name: names.notifications, icon: "bell", view: Notifications },
  { tab: "keys", name: names.keys, icon: "keyboard", view: Keys },
  { tab: "voice", name: names.voice, icon: "mic", view: VoiceSettings },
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

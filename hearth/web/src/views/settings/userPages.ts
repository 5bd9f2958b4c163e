// The component of each page of the user settings.
import { type Component } from "solid-js";
import type { UserTab } from "../../parts/shell/settingsPages.ts";
import { Account, Security } from "../users/Account.tsx";
import { Appearance } from "./Appearance.tsx";
import { Devices } from "../users/Devices.tsx";
import ProfileEditor from "../users/profile/ProfileEditor.tsx";
import Characters from "../users/characters/Characters.tsx";
import Privacy from "../users/Privacy.tsx";
import Authorizations from "../oauth/Authorizations.tsx";
import Cases from "../moderation/Cases.tsx";
import Notifications from "../notifications/Notifications.tsx";
import Keys from "./Keys.tsx";
import VoiceSettings from "../voice/VoiceSettings.tsx";

/** Applications have routes of their own. */
const VIEWS: Record<Exclude<UserTab, "applications">, Component> = {
  profile: ProfileEditor,
  characters: Characters,
  account: Account,
  privacy: Privacy,
  security: Security,
  sessions: Devices,
  authorized: Authorizations,
  cases: Cases,
  appearance: Appearance,
  notifications: Notifications,
  keys: Keys,
  voice: VoiceSettings,
};

export const USER_VIEWS = new Map(Object.entries(VIEWS));

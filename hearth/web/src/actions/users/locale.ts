// The account's locale, which selects the language of its emails and push notifications.
import { request } from "../../api/client.ts";
import type { UserSettingsPatch } from "../../core/api/schema.ts";
import { commandLocale } from "../../core/bots/commands.ts";
import { language } from "../../i18n/index.ts";
import { settings } from "../../store/users/settings.ts";
import { changeSettings } from "./settings.ts";

/** Return Discord's name for a language in the browser's region, such as "es-419", or else its tag. */
export function localeOf(tag: string): string {
  const known = commandLocale([navigator.languages.find((preferred) => preferred.startsWith(tag)) ?? tag]);
  return known.startsWith(tag) ? known : tag;
}

/** Give this browser's language to an account that got English only for lack of a translation. */
export async function adoptLanguage(): Promise<void> {
  if (language === "en" || !settings.locale.startsWith("en")) return;
  const stored = await request<UserSettingsPatch>("GET", "/users/@me/settings");
  if (stored.locale_confirmed === false && stored.locale?.startsWith("en")) await changeSettings({ locale: localeOf(language) });
}

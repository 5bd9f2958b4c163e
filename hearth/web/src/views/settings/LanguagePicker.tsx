// Selects the language of this device, and of the account's emails and notifications.
import type { JSX } from "solid-js";
import { localeOf } from "../../actions/users/locale.ts";
import { changeSettings } from "../../actions/users/settings.ts";
import { choose, chosenLanguage, language, languages } from "../../i18n/index.ts";
import { settings } from "../../i18n/settings.ts";
import { own } from "../../store/voice/voice.ts";
import { SelectField } from "../../ui/Field.tsx";
import { attempt, say } from "../../ui/toast.tsx";

const text = settings.appearance;

/** The source language, and translations that a fluent speaker has reviewed. */
const REVIEWED = new Set(["en"]);

const nameIn = (reader: string, tag: string): string =>
  new Intl.DisplayNames(reader, { type: "language", languageDisplay: "standard" }).of(tag) ?? tag;

const nativeName = (tag: string): string => nameIn(tag, tag).replace(/^./u, (first) => first.toLocaleUpperCase(tag));

async function changeLanguage(field: HTMLSelectElement): Promise<void> {
  const tag = field.value || choose(navigator.languages, languages);
  if (!(await attempt(() => changeSettings({ locale: localeOf(tag) })))) {
    field.value = chosenLanguage() ?? "";
    return;
  }
  try {
    localStorage.setItem("hearth.language", JSON.stringify(field.value || null));
  } catch {
    // If storage is blocked, the browser's languages decide.
  }
  // Reloading would end a call.
  if (own.phase === "none") location.reload();
  else say(text.languageLater);
}

export function LanguagePicker(): JSX.Element {
  const options = languages.map((tag): [string, string] => [tag, nativeName(tag)]);
  const unreviewed = languages.filter((tag) => !REVIEWED.has(tag)).map((tag) => nameIn(language, tag));
  return (
    <>
      <SelectField
        label={text.language}
        hint={text.languageHint}
        value={chosenLanguage() ?? ""}
        options={[["", text.browser], ...options.toSorted(([, a], [, b]) => a.localeCompare(b, "en"))]}
        onChange={(event) => void changeLanguage(event.currentTarget)}
      />
      <p class="soft small">{text.unreviewed({ languages: new Intl.ListFormat(language).format(unreviewed) })}</p>
    </>
  );
}

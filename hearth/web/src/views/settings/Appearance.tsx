// Settings of how the client looks on this device: language, theme and sizes.
import type { JSX } from "solid-js";
import { changeSettings } from "../../actions/users/settings.ts";
import { editor } from "../../i18n/editor.ts";
import { gifs } from "../../i18n/gifs.ts";
import { choose, chooseLanguage, chosenLanguage, languages } from "../../i18n/index.ts";
import { settings as text } from "../../i18n/settings.ts";
import { autoplaysGifs } from "../../parts/messages/gifs/autoplay.ts";
import { InstallApp } from "../../parts/shell/hints/InstallApp.tsx";
import { TrustedDomains } from "../../parts/messages/markup/TrustedDomains.tsx";
import { density, developerMode, emoticons, scale, setDensity, setDeveloperMode, setEmoticons, setGifAutoplay, setScale, setTheme, theme } from "../../store/shell/prefs.ts";
import { own } from "../../store/voice/voice.ts";
import { Choice, SelectField, Switch } from "../../ui/Field.tsx";
import { attempt, say } from "../../ui/toast.tsx";
import styles from "./Settings.module.css";

const words = text.appearance;

/** "Deutsch": the name of a language in itself. */
const nameOf = (language: string) => new Intl.DisplayNames([language], { type: "language" }).of(language) ?? language;

async function speak(field: HTMLSelectElement): Promise<void> {
  const next = field.value;
  // The server writes mails and notifications in the language of the account.
  const language = next || choose(navigator.languages, languages);
  if (!(await attempt(() => changeSettings({ locale: language === "en" ? "en-US" : language })))) {
    field.value = chosenLanguage() ?? "";
    return;
  }
  chooseLanguage(next || null);
  // A new page would end a call.
  if (own.phase === "none") location.reload();
  else say(words.languageLater);
}

export function Appearance(): JSX.Element {
  return (
    <div class={styles.section}>
      <h1>{text.tabs.appearance}</h1>
      <p class="soft">{words.intro}</p>
      <SelectField
        label={words.language}
        hint={words.languageHint}
        value={chosenLanguage() ?? ""}
        options={[["", words.browser], ...languages.map((one): [string, string] => [one, nameOf(one)])]}
        onChange={(event) => void speak(event.currentTarget)}
      />
      <Choice
        label={words.theme}
        value={theme()}
        options={[["system", words.system], ["light", words.light], ["dark", words.dark], ["midnight", words.midnight], ["contrast", words.contrast]]}
        onChange={setTheme}
      />
      <Choice label={words.density} value={density()} options={[["cosy", words.cosy], ["compact", words.compact]]} onChange={setDensity} />
      <Choice
        label={words.size}
        value={String(scale())}
        options={[["90", words.small], ["100", words.normal], ["115", words.large], ["130", words.larger]]}
        onChange={(value) => setScale(Number(value))}
      />
      <Switch label={gifs.autoplay} hint={gifs.autoplayHint} checked={autoplaysGifs()} onChange={setGifAutoplay} />
      <Switch label={editor.emoticons} hint={editor.emoticonsHint} checked={emoticons()} onChange={setEmoticons} />
      <Switch label={words.developerMode} hint={words.developerModeHint} checked={developerMode()} onChange={setDeveloperMode} />
      <TrustedDomains />
      <InstallApp />
    </div>
  );
}

// Settings of how the client looks on this device: language, dates, theme and sizes.
import type { JSX } from "solid-js";
import { editor } from "../../i18n/editor.ts";
import { gifs } from "../../i18n/gifs.ts";
import { settings as text } from "../../i18n/settings.ts";
import { autoplaysGifs } from "../../parts/messages/gifs/autoplay.ts";
import { InstallApp } from "../../parts/shell/hints/InstallApp.tsx";
import { TrustedDomains } from "../../parts/messages/markup/TrustedDomains.tsx";
import { density, developerMode, emoticons, scale, setDensity, setDeveloperMode, setEmoticons, setGifAutoplay, setScale, setTheme, theme } from "../../store/shell/prefs.ts";
import { Choice, Switch } from "../../ui/Field.tsx";
import { AccentPicker } from "./AccentPicker.tsx";
import { AppearancePreview } from "./AppearancePreview.tsx";
import { FormatPicker } from "./FormatPicker.tsx";
import { LanguagePicker } from "./LanguagePicker.tsx";
import styles from "./Settings.module.css";

const words = text.appearance;

export function Appearance(): JSX.Element {
  return (
    <div class={styles.section}>
      <h1>{text.tabs.appearance}</h1>
      <p class="soft">{words.intro}</p>
      <LanguagePicker />
      <AppearancePreview />
      <Choice
        label={words.theme}
        value={theme()}
        options={[["system", words.system], ["light", words.light], ["dark", words.dark], ["midnight", words.midnight], ["contrast", words.contrast]]}
        onChange={setTheme}
      />
      <AccentPicker />
      <Choice label={words.density} value={density()} options={[["cosy", words.cosy], ["compact", words.compact]]} onChange={setDensity} />
      <Choice
        label={words.size}
        value={String(scale())}
        options={[["90", words.small], ["100", words.normal], ["115", words.large], ["130", words.larger]]}
        onChange={(value) => setScale(Number(value))}
      />
      <FormatPicker />
      <Switch label={gifs.autoplay} hint={gifs.autoplayHint} checked={autoplaysGifs()} onChange={setGifAutoplay} />
      <Switch label={editor.emoticons} hint={editor.emoticonsHint} checked={emoticons()} onChange={setEmoticons} />
      <Switch label={words.developerMode} hint={words.developerModeHint} checked={developerMode()} onChange={setDeveloperMode} />
      <TrustedDomains />
      <InstallApp />
    </div>
  );
}

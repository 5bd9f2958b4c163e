// The choice of the accent color.
import { For, type JSX } from "solid-js";
import { roleSettings } from "../../i18n/roleSettings.ts";
import { settings } from "../../i18n/settings.ts";
import { accent, setAccent } from "../../store/shell/prefs.ts";
import styles from "../../ui/fields/Swatches.module.css";

const names = roleSettings.colors;

/** Red is missing, because it marks mentions and errors. */
const HUES: [keyof typeof names, number | null][] = [
  ["orange", null],
  ["yellow", 90],
  ["green", 145],
  ["teal", 190],
  ["blue", 255],
  ["purple", 300],
  ["pink", 345],
];
const ORANGE_HUE = 48;

export function AccentPicker(): JSX.Element {
  return (
    <fieldset class={styles.field}>
      <legend>{settings.appearance.accent}</legend>
      <div class={styles.swatches}>
        <For each={HUES}>
          {([name, hue]) => (
            <label style={{ background: `oklch(0.7 0.15 ${hue ?? ORANGE_HUE})` }} data-tip={names[name]}>
              <input
                type="radio"
                name="accent"
                aria-label={names[name]}
                checked={accent() === hue}
                onChange={() => setAccent(hue)}
              />
            </label>
          )}
        </For>
      </div>
    </fieldset>
  );
}

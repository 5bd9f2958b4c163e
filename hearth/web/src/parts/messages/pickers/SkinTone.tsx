// The skin tone of emoji. It is chosen once, and kept on this device.
import { createSignal, type JSX, Show } from "solid-js";
import { pickers } from "../../../i18n/pickers.ts";
import { setSkinTone, skinTone } from "../../../store/shell/prefs.ts";
import { below, Menu, type Spot } from "../../../ui/Menu.tsx";
import styles from "./Picker.module.css";

const { tones } = pickers.emoji;
const NAMES = [tones.default, tones.light, tones.mediumLight, tones.medium, tones.mediumDark, tones.dark];

const hand = (tone: number) => `👋${tone ? String.fromCodePoint(0x1f3fa + tone) : ""}`;

export function SkinTone(): JSX.Element {
  const [menu, setMenu] = createSignal<Spot | null>(null);
  const items = () => NAMES.map((name, tone) => ({ text: `${hand(tone)} ${name}`, checked: tone === skinTone(), run: () => setSkinTone(tone) }));
  return (
    <>
      <button
        type="button"
        class={styles.tone}
        aria-haspopup="menu"
        aria-expanded={menu() !== null}
        aria-label={pickers.emoji.tone}
        data-tip={pickers.emoji.tone}
        onClick={(event) => setMenu(below(event.currentTarget, true))}
      >
        {hand(skinTone())}
      </button>
      <Show when={menu()}>{(at) => <Menu label={pickers.emoji.tone} at={at()} items={items()} onClose={() => setMenu(null)} />}</Show>
    </>
  );
}

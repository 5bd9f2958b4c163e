// Runs the emoji picker once while the page is idle. Its first opening would otherwise compile code and prepare fonts.
import { render } from "solid-js/web";
import { loadEmoji } from "../../../actions/messages/emojiNames.ts";
import { whenIdle } from "../../../core/time/idle.ts";
import { pointBox } from "../../../ui/beside.ts";
import { putBeside } from "../../../ui/placement.ts";
import { EmojiGrid } from "./EmojiPicker.tsx";
import styles from "./PickerPanel.module.css";

let isWarm = false;

const ignore = () => {};

/** Load the emoji table. Then lay out the picker and remove it within one task, so that nobody sees it. */
export async function warmUpPicker(): Promise<void> {
  await loadEmoji();
  await whenIdle();
  if (isWarm) return;
  isWarm = true;
  const panel = Object.assign(document.createElement("div"), { className: styles.panel, inert: true });
  panel.popover = "manual";
  // The fallback font must not be downloaded for this. The browser finds the system's emoji without a name.
  if (!document.fonts.check("1em Twemoji", "😀")) panel.style.setProperty("--emoji", "sans-serif");
  const dispose = render(() => <EmojiGrid asked={{ choose: ignore }} standardOnly onClose={ignore} />, panel);
  document.body.append(panel);
  panel.showPopover();
  putBeside(panel, pointBox(0, 0), "above");
  panel.remove();
  dispose();
}

// Display settings of this device.
import { createEffect, createRoot, createSignal } from "solid-js";
import { type Formats, followFormats } from "../../core/time/time.ts";
import { remembered } from "./kept.ts";

export type Theme = "system" | "dark" | "light" | "midnight" | "contrast";
export type Density = "cosy" | "compact";

export const [theme, setTheme] = remembered<Theme>("theme", "system");
/** The accent color's hue in OKLCH, or null for Hearth's orange. */
export const [accent, setAccent] = remembered<number | null>("accent", null);
export const [density, setDensity] = remembered<Density>("density", "cosy");
/** Text size in percent of the browser's default. */
export const [scale, setScale] = remembered<number>("scale", 100);
/** The clock and the date order. */
export const [formats, setFormats] = remembered<Formats>("formats", {});
followFormats(formats);
/** Whether the member list is open on wide screens. */
export const [membersOpen, setMembersOpen] = remembered<boolean>("members", true);
/** The skin tone of emoji, from 1 to 5; 0 is yellow. */
export const [skinTone, setSkinTone] = remembered<number>("skinTone", 0);
/** Whether emoticons such as :) become emoji in sent messages. */
export const [emoticons, setEmoticons] = remembered<boolean>("emoticons", true);
/** Whether GIFs play by themselves; null follows the system's motion setting. */
export const [gifAutoplay, setGifAutoplay] = remembered<boolean | null>("gifAutoplay", null);
/** Whether menus offer to copy IDs. */
export const [developerMode, setDeveloperMode] = remembered<boolean>("developerMode", false);
/** IDs of folded categories. */
export const [folded, setFolded] = remembered<string[]>("folded", []);
/** IDs of the open folders of communities. */
export const [openFolders, setOpenFolders] = remembered<number[]>("folders", []);
/** The last visited channel by guild. The key "" has the last path. */
export const [places, setPlaces] = remembered<Record<string, string>>("places", {});

const MAX_RECENT_CHANNELS = 6;
/** IDs of the last visited conversations, the latest first. */
const [recentChannels, setRecentChannels] = remembered<string[]>("recentChannels", []);
export { recentChannels };

export function noteVisit(channelId: string): void {
  setRecentChannels([...new Set([channelId, ...recentChannels()])].slice(0, MAX_RECENT_CHANNELS));
}

/** Hints that this device does not show again. */
export const [pastHints, setPastHints] = remembered<string[]>("hints", []);

/** Whether a phone sends camera photos at their full size. */
export const [originalPhotos, setOriginalPhotos] = remembered("originalPhotos", false);

/** Settings of the device, which a log-out keeps. */
export const DEVICE = ["language", "formats", "theme", "accent", "density", "scale", "gifAutoplay", "developerMode", "members", "keys", "hints", "originalPhotos"];

/** Colours of the browser's own bars by theme. The page itself names those of the system's theme. */
const BARS: Partial<Record<Theme, string>> = { dark: "#141210", light: "#e9e2d9", midnight: "#000000" };

/** Apply the settings to the page, now and after each change. */
export function applyPrefs(): void {
  const more = matchMedia("(prefers-contrast: more)");
  const [contrast, setContrast] = createSignal(more.matches);
  more.addEventListener("change", () => setContrast(more.matches));
  const bars = [...document.querySelectorAll<HTMLMetaElement>('meta[name="theme-color"]')].map((one) => [one, one.content] as const);
  createRoot(() => {
    createEffect(() => {
      const root = document.documentElement;
      const shown = theme() === "system" && contrast() ? "contrast" : theme();
      if (shown === "system") delete root.dataset.theme;
      else root.dataset.theme = shown;
      for (const [bar, own] of bars) bar.content = BARS[shown] ?? own;
      root.toggleAttribute("data-accent", accent() !== null);
      root.style.setProperty("--hue", String(accent() ?? ""));
      root.dataset.density = density();
      root.style.fontSize = scale() === 100 ? "" : `${scale()}%`;
    });
  });
}

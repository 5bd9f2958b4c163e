// Texts of the pickers for emoji and stickers.
import { texts } from "./index.ts";

export const pickers = texts("pickers", {
  thisCommunity: "This community",
  found: "Search results",
  groups: "Categories",
  emoji: {
    label: "Emoji",
    find: "Search emoji",
    none: "No emoji found. Try another word.",
    loading: "Loading…",
    recent: "Recently used",
    holdToFavorite: "Hold an emoji to add it to favorites",
    rightClickToFavorite: "Right-click an emoji to add it to favorites",
    tooManyFavorites: "You've reached the limit for favorite emoji ({count}). Remove one first.",
    erase: "Backspace",
    tone: "Skin tone",
    tones: {
      default: "Default",
      light: "Light",
      mediumLight: "Medium-light",
      medium: "Medium",
      mediumDark: "Medium-dark",
      dark: "Dark",
    },
    groups: {
      smileys: "Smileys",
      people: "People",
      nature: "Nature",
      food: "Food and drink",
      activities: "Activities",
      places: "Travel and places",
      objects: "Objects",
      symbols: "Symbols",
      flags: "Flags",
    },
  },
  stickers: {
    label: "Stickers",
    find: "Search stickers",
    none: "No stickers found. Try another word.",
    alt: "Sticker: {name}",
    gone: "Sticker: {name} (deleted)",
  },
});

// Texts of favorite channels and pinned DMs.
import { texts } from "./index.ts";

export const favorites = texts("favorites", {
  title: "Favorites",
  add: "Add to favorites",
  remove: "Remove from favorites",
  pin: "Pin",
  unpin: "Unpin",
  pinned: "Pinned",
  full: "You've reached the limit for favorites and pinned DMs ({count}). Remove one first.",
});

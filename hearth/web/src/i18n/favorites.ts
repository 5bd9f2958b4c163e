// Texts of favorite channels and DMs.
import { texts } from "./index.ts";

export const favorites = texts("favorites", {
  title: "Favorites",
  add: "Add to favorites",
  remove: "Remove from favorites",
  full: "You've reached the limit for favorites ({count}). Remove one first.",
});

// Texts of GIFs in messages.
import { texts } from "./index.ts";

export const gifs = texts("gifs", {
  gif: "GIF",
  label: "GIFs",
  play: "Play GIF",
  addFavorite: "Add to favorites",
  removeFavorite: "Remove from favorites",
  playFrom: "Play from {site}",
  cannotPlay: "This video can't be played here. Open the link",
  via: "GIF via {provider}",
  autoplay: "Automatically play GIFs",
  autoplayHint: "When off, GIFs play on hover or tap. Off by default if your device prefers reduced motion.",
});

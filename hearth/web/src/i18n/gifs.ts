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
  consent: {
    question:
      "GIFs load from {provider}, which will see your IP address, your searches and the GIFs you view. You can change this in your privacy settings.",
    allow: "Allow GIFs from {provider}",
    hint: "{provider} sees your IP address, your searches and the GIFs you view.",
    needsReload: "Reload this page to see GIFs from {provider}.",
    reload: "Reload",
  },
  autoplay: "Automatically play GIFs",
  autoplayHint: "When off, GIFs play on hover or tap. Off by default if your device prefers reduced motion.",
});

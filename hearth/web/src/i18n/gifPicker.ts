// Texts of the GIF picker.
import { texts } from "./index.ts";

export const gifPicker = texts("gifPicker", {
  search: "Search GIFs",
  searchProvider: "Search {provider}",
  poweredBy: "Powered by {provider}",
  upload: "Upload a GIF",
  clearRecent: "Clear recent GIFs",
  loading: "Loading…",
  retry: "Try again",
  unavailable: "Preview unavailable",
  unreachable: "Can't reach the GIF provider. Check your connection and any content blocker.",
  noResults: "No GIFs match your search.",
  localOnly: "This searches favorite, recent and shared GIFs. The server's operator can turn on web search.",
  searchOff: {
    title: "GIF search is off",
    member: "Ask the operator who runs this server to turn it on.",
    operator: "To turn it on for everyone, get an API key from a provider, and enter it in the console.",
    getKey: "Get a key from {provider}",
    enterKey: "Enter a key",
  },
  sections: { favorites: "Favorites", recent: "Recent", trending: "Trending", shared: "Shared here" },
  empty: {
    favorites: "Star any GIF in chat to keep it here.",
    recent: "GIFs that you send from this picker show up here.",
    trending: "Nothing is trending right now.",
    shared: "No GIFs here yet. Upload one, or paste a GIF link in chat.",
  },
  errors: {
    990201: "GIF search is turned off on this server.",
    990202: "The GIF provider rejected this server's API key. Tell the server's operator.",
    990203: "This server has hit the GIF provider's rate limit. Try again later.",
    990204: "Can't reach the GIF provider. Try again later.",
    990205: "The GIF provider sent an unexpected response. Try again later.",
    990206: "This GIF was deleted, or you no longer have access to it.",
    990207: "You have the maximum number of favorite GIFs. Remove one first.",
  },
});

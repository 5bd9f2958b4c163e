// Sends those who can't open a link in the app to its page in the public archive.
import { createEffect, createRoot } from "solid-js";
import { guilds } from "../../store/guilds/guilds.ts";
import { session } from "../../store/users/session.ts";

/** Leave at once if nobody is logged in, and return true. Otherwise leave later, if the person isn't a member. */
export function leaveForPublicPage(): boolean {
  const page = document.querySelector<HTMLMetaElement>("meta[name=public-page]")?.content;
  if (!page) return false;
  if (session.phase === "out") {
    location.replace(page);
    return true;
  }
  // The server had no time to look, perhaps because a member's own community is unavailable.
  if (page.startsWith("/archive/channels/")) return false;
  const guildId = location.pathname.split("/")[2] ?? "";
  createRoot((dispose) =>
    createEffect(() => {
      if (session.phase === "coming") return;
      if (!guilds[guildId]) location.replace(page);
      dispose();
    }),
  );
  return false;
}

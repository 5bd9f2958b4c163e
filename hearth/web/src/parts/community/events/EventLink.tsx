// The address of an event, from a link or a reminder: opens its community with the event on top.
import { createEffect, type JSX } from "solid-js";
import { events as text } from "../../../i18n/events.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { session } from "../../../store/users/session.ts";
import { match, navigate, path } from "../../../ui/router.ts";
import { say } from "../../../ui/toast.tsx";
import { openDialog } from "../../shell/dialogs.ts";
import { guildPath } from "../../guilds/Rail.tsx";

export default function EventLink(): JSX.Element {
  createEffect(() => {
    if (session.connection !== "ready" || !path().startsWith("/events")) return;
    const { guild = "", event } = match("/events/:guild/:event?", path()) ?? {};
    navigate(guilds[guild] ? guildPath(guild) : "/channels/@me", { replace: true });
    if (guilds[guild]) openDialog({ kind: "events", guildId: guild, eventId: event });
    else say(text.foreign, true);
  });
  return null;
}

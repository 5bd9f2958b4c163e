// Shows whether an application's bot is connected. It polls, because the owner may share no community with the bot.
import { type JSX, onCleanup, Show } from "solid-js";
import { fetchBotStatus } from "../../../actions/bots/applications.ts";
import type { Id } from "../../../core/api/types.ts";
import { applications } from "../../../i18n/applications.ts";
import { loaded } from "../../../ui/loaded.ts";
import { createBackgroundResource } from "../../../ui/loading/resource.ts";
import own from "./Applications.module.css";

const POLL_INTERVAL_MS = 3000;

export function BotStatus(props: { id: Id }): JSX.Element {
  const [status, { refetch }] = createBackgroundResource(() => props.id, fetchBotStatus);
  const timer = setInterval(() => {
    if (!document.hidden && !status.loading) void refetch();
  }, POLL_INTERVAL_MS);
  onCleanup(() => clearInterval(timer));
  return (
    <p role="status" class={own.status}>
      <Show when={loaded(status)}>
        {(known) => (
          <b data-connected={known().connected}>
            {known().connected ? applications.start.connected : applications.start.disconnected}
          </b>
        )}
      </Show>
    </p>
  );
}

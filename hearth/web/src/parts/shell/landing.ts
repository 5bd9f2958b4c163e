// Where the client opens when its address names no page.
import { createEffect, on, onCleanup } from "solid-js";
import { saveLastChannel } from "../../actions/users/settings.ts";
import { channels } from "../../store/guilds/channels.ts";
import { guildList } from "../../store/guilds/guilds.ts";
import { places, recentChannels } from "../../store/shell/prefs.ts";
import { session } from "../../store/users/session.ts";
import { settings } from "../../store/users/settings.ts";
import { navigate } from "../../ui/router.ts";
import { guildPath } from "../guilds/Rail.tsx";
import { channelPath } from "./keyboard/navigation.ts";
import { goHome, HOME_PATH } from "./pages.ts";

/** Each save doubles the wait, so a short visit is saved soon, and a long one costs the server little. */
const FIRST_SAVE_DELAY_MS = 1000;
const MAX_SAVE_DELAY_MS = 120_000;

/** Return the first page. A new device has none until the account has loaded. */
export function landingPath(): string | undefined {
  const own = places()[""];
  if (own || session.phase !== "in") return own;
  const last = channels[settings.last_channel_id ?? ""];
  if (last) return channelPath(last);
  const [only, other] = guildList();
  return only && !other ? guildPath(only.id) : HOME_PATH;
}

/** Show the first page in place of an address that names none. */
export function land(first: string): void {
  if (first === HOME_PATH) goHome({ replace: true });
  else navigate(first, { replace: true });
}

/** Keep the last visited conversation in the account, for the next new device. */
export function shareLastChannel(): void {
  let delayMs = FIRST_SAVE_DELAY_MS;
  let timer: ReturnType<typeof setTimeout> | undefined;
  function save(): void {
    if (timer === undefined) return;
    clearTimeout(timer);
    timer = undefined;
    const [id] = recentChannels();
    if (!id || id === settings.last_channel_id || session.phase !== "in" || session.connection !== "ready") return;
    delayMs = Math.min(2 * delayMs, MAX_SAVE_DELAY_MS);
    saveLastChannel(id);
  }
  createEffect(on(recentChannels, () => (timer ??= setTimeout(save, delayMs))));
  document.addEventListener("visibilitychange", save);
  onCleanup(() => {
    clearTimeout(timer);
    document.removeEventListener("visibilitychange", save);
  });
}

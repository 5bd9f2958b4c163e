// Changes of the settings that all clients of the person share.
import { unwrap } from "solid-js/store";
import { request } from "../../api/client.ts";
import type { Id } from "../../core/api/types.ts";
import { apply } from "../../store/index.ts";
import { type SharedSettings, settings } from "../../store/users/settings.ts";
import { inTurn } from "../shell/inTurn.ts";
import { applyChange, type Change, rebase } from "../shell/rebase.ts";

const send = inTurn();

/** Change settings. They apply at once, and return to the old ones if the server refuses. */
export async function changeSettings(edit: Change<SharedSettings>): Promise<void> {
  const change = applyChange(edit, structuredClone(unwrap(settings)));
  const names = Object.keys(change) as (keyof SharedSettings)[];
  const before = structuredClone(Object.fromEntries(names.map((name) => [name, unwrap(settings[name])])));
  apply("USER_SETTINGS_UPDATE", change);
  try {
    const next = await send(async () => {
      const body = await rebase(edit, change, () => request<SharedSettings>("GET", "/users/@me/settings"));
      return request<Partial<SharedSettings>>("PATCH", "/users/@me/settings", { body });
    });
    // Events of earlier changes may have arrived since.
    if (next) apply("USER_SETTINGS_UPDATE", next);
  } catch (error) {
    apply("USER_SETTINGS_UPDATE", before);
    throw error;
  }
}

/** Save the conversation at which a new device opens. A failure doesn't matter, because the next visit replaces it. */
export function saveLastChannel(id: Id): void {
  request("PATCH", "/users/@me/settings", { body: { last_channel_id: id }, keepalive: true }).catch(() => {});
}

// Begins and ends the view as a role or member, and keeps it up to date.
import { createEffect, createMemo, createRoot, on, onCleanup } from "solid-js";
import { viewAs } from "../../../actions/moderation/desk.ts";
import type { Viewer } from "../../../core/moderation/desk.ts";
import type { Id } from "../../../core/api/types.ts";
import { channels, channelsOf, channelTree, may } from "../../../store/guilds/channels.ts";
import { memberOf, roles } from "../../../store/guilds/guilds.ts";
import { place } from "../../../store/shell/place.ts";
import { setViewing, viewing } from "../../../store/moderation/viewAs.ts";
import { navigate, path } from "../../../ui/router.ts";
import { attempt } from "../../../ui/toast.tsx";
import { closeDialog } from "../../shell/dialogs.ts";
import { guildPath } from "../../guilds/Rail.tsx";

/** Changes within this time cause one request. */
const CALM_MS = 300;

const isIn = (guildId: Id) => path().startsWith(`/channels/${guildId}`);

/** Show a community as a role or member sees it, until the person exits the view or leaves the community's channels. */
export function startViewing(guildId: Id, viewer: Viewer): void {
  void attempt(async () => {
    const view = await viewAs(guildId, viewer);
    closeDialog();
    if (!isIn(guildId)) navigate(guildPath(guildId));
    setViewing({ guildId, viewer, view });
  });
}

async function refresh(): Promise<void> {
  const before = viewing();
  if (!before) return;
  // The role may be deleted, or the member gone.
  const view = await viewAs(before.guildId, before.viewer).catch(() => null);
  if (viewing() === before) setViewing(view && { ...before, view });
}

/** Return everything that the view depends on. */
function rules(): string | null {
  const now = viewing();
  if (!now) return null;
  const places = channelsOf(now.guildId);
  const member = "user_id" in now.viewer && memberOf(now.guildId, now.viewer.user_id);
  return JSON.stringify([roles[now.guildId], member, places.map((one) => [one.id, one.permission_overwrites])]);
}

createRoot(() => {
  createEffect(() => {
    const guildId = viewing()?.guildId;
    if (!guildId) return;
    if (!isIn(guildId)) return void setViewing(null);
    const shown = channels[place().channel ?? ""];
    if (shown?.guild_id !== guildId || may(shown, "VIEW_CHANNEL")) return;
    const first = channelTree(guildId).flatMap((branch) => branch.channels)[0];
    navigate(`/channels/${guildId}${first ? `/${first.id}` : ""}`, { replace: true });
  });
  createEffect(
    on(createMemo(rules), (now, before) => {
      if (!now || !before) return;
      const timer = setTimeout(() => void refresh(), CALM_MS);
      onCleanup(() => clearTimeout(timer));
    }),
  );
});

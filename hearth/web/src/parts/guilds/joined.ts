// Where a person goes after accepting an invite.
import type { Invite } from "../../core/api/types.ts";
import { navigate } from "../../ui/router.ts";
import { openDialog } from "../shell/dialogs.ts";

/** Open the community, or its form if the person must apply first. */
export function enter(joined: Invite, options: { replace?: boolean } = {}): void {
  if (!joined.applying) return navigate(`/channels/${joined.guild.id}${joined.channel ? `/${joined.channel.id}` : ""}`, options);
  if (!location.pathname.startsWith("/channels")) navigate("/channels/@me", options);
  openDialog({ kind: "requests", guildId: joined.guild.id });
}

// Users whose status the server sends only while both have their DM open.
import { type Id, RelationshipType, type Status } from "../../core/api/types.ts";
import { guilds, members } from "../guilds/guilds.ts";
import { relationships } from "./relationships.ts";
import { myId } from "./session.ts";
import { statusOf } from "./users.ts";

const sharesSmallGuild = (id: Id) => Object.values(guilds).some((guild) => !guild.outgrown && members[guild.id]?.[id]);

export const isStranger = (id: Id): boolean =>
  id !== myId() && relationships[id]?.type !== RelationshipType.FRIEND && !sharesSmallGuild(id);

/** Return the status to show. Outside a community, the client can't tell an offline stranger from a hidden one. */
export function knownStatusOf(id: Id, guildId?: Id): Status | undefined {
  const status = statusOf(id);
  return status === "offline" && !guildId && isStranger(id) ? undefined : status;
}

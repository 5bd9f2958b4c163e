// Asks the server how a community's verification level applies to the person.
import { request } from "../../api/client.ts";
import type { Id } from "../../core/api/types.ts";
import type { Requirement } from "../../store/moderation/verification.ts";

export interface Verification {
  unmet: { type: Requirement; retry_after: number | null } | null;
  /** Checks of the level that this server can't make. */
  skipped: ("email" | "phone")[];
}

export const getVerification = (guildId: Id): Promise<Verification> => request("GET", `/guilds/${guildId}/verification`);

// Counts the changes of automod rules, reports, appeals and requests for old messages, so that open lists load again.
import { createStore } from "solid-js/store";
import type { Id } from "../../core/api/types.ts";
import { addStore } from "../index.ts";

type Kind = "rules" | "reports" | "appeals" | "imported" | "mine";

const [counts, setCounts] = createStore<Record<string, number>>({});

/** Return a value that changes whenever a list may have changed, also after a lost connection. */
export const versionOf = (kind: Kind, guildId: Id = ""): string => `${guildId} ${counts[kind + guildId] ?? 0} ${counts.sessions ?? 0}`;

export function noteChange(kind: Kind | "sessions", guildId: Id = ""): void {
  setCounts(kind + guildId, (count = 0) => count + 1);
}

const changed = (kind: Kind) => (d: { guild_id?: Id }) => noteChange(kind, d.guild_id);

addStore({
  reducers: {
    READY: () => noteChange("sessions"),
    AUTO_MODERATION_RULE_CREATE: changed("rules"),
    AUTO_MODERATION_RULE_UPDATE: changed("rules"),
    AUTO_MODERATION_RULE_DELETE: changed("rules"),
    REPORTS_UPDATE: changed("reports"),
    APPEALS_UPDATE: changed("appeals"),
    GUILD_BAN_REMOVE: changed("appeals"),
    CLAIM_REQUESTS_UPDATE: changed("imported"),
    // A removal has no event of its own for its notice.
    GUILD_DELETE: (d: { unavailable?: boolean }) => void (d.unavailable || noteChange("mine")),
    USER_CASES_UPDATE: changed("mine"),
  },
});

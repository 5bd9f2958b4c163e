// The reason why a member can only read in a whole community.
import type { Id } from "../../core/api/types.ts";
import { Hold } from "../../core/community/welcome.ts";
import { composer } from "../../i18n/composer.ts";
import { newcomers } from "../../i18n/newcomers.ts";
import { mayIn } from "../../store/guilds/channels.ts";
import { memberOf } from "../../store/guilds/guilds.ts";
import { myId } from "../../store/users/session.ts";
import { unmet } from "../../store/moderation/verification.ts";

/** Return why the person is held back in a community, or undefined if they are not. */
export function whyHeld(guildId: Id | undefined): string | undefined {
  const holds = memberOf(guildId, myId())?.holds;
  if (!holds && unmet[guildId ?? ""]) return composer.closed.held;
  if (!holds || mayIn(guildId, "ADMINISTRATOR")) return undefined;
  if (holds & Hold.RULES) return newcomers.notice.rules;
  return holds & Hold.QUEUE ? newcomers.notice.queue : composer.closed.held;
}

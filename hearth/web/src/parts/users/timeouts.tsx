// A member's running timeout, and the mark that shows it beside their name.
import type { JSX } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { full } from "../../core/time/time.ts";
import { profile } from "../../i18n/profile.ts";
import { mayIn } from "../../store/guilds/channels.ts";
import { memberOf } from "../../store/guilds/guilds.ts";
import { isFuture } from "../../store/time/clock.ts";
import { myId } from "../../store/users/session.ts";
import { Icon } from "../../ui/Icon.tsx";
import styles from "./UserBadges.module.css";

/** Return the end of a running timeout in Unix milliseconds. */
export function timeoutEnd(guildId: Id | undefined, userId: Id): number | undefined {
  const until = memberOf(guildId, userId)?.communication_disabled_until;
  return until && isFuture(until) ? Date.parse(until) : undefined;
}

/** Return the mark of a timeout. Only the member and moderators see it, so that it shames nobody. */
export function timeoutMark(guildId: Id | undefined, userId: Id): JSX.Element {
  const end = timeoutEnd(guildId, userId);
  if (!end || !guildId) return undefined;
  if (userId !== myId() && !mayIn(guildId, "MODERATE_MEMBERS")) return undefined;
  const label = profile.timedOut({ date: full(end) });
  return (
    <span class={styles.timeout} role="img" aria-label={label} data-tip={label}>
      <Icon name="clock" size={14} />
    </span>
  );
}

// A notice about a moderator's action in words.
import type { MyCases, MyNotice } from "../../../core/moderation/cases.ts";
import { stampWithin } from "../../../core/time/time.ts";
import { moderationNotices as text } from "../../../i18n/moderationNotices.ts";
import { channels, signedName } from "../../../store/guilds/channels.ts";
import { today } from "../../../store/time/clock.ts";

/** A notice stores no channel name, so it shows only what the user can see anyway. */
function placeOf(notice: MyNotice): string {
  if (!notice.guild_id) return text.directMessage;
  const channel = channels[notice.channel_id ?? ""];
  return channel ? text.channelIn({ channel: signedName(channel), community: notice.guild_name }) : notice.guild_name;
}

/** Return what happened. */
export function describeNotice(notice: MyNotice): string {
  const moment = notice.until ?? notice.sent_at;
  const time = moment ? stampWithin(Date.parse(moment), today()) : "";
  const values = { by: text.actors[notice.actor], place: placeOf(notice), count: notice.count, time };
  const isOneMessage = notice.kind === "messages_deleted" && notice.sent_at !== null;
  const fill: (all: typeof values) => string = isOneMessage ? text.messageDeleted : text.kinds[notice.kind];
  return fill(values);
}

/** Return why it happened, or "" if the user isn't told. */
export function explainNotice(notice: MyNotice, { bans }: MyCases): string {
  if (notice.actor === "automod") return text.automodReason;
  const reason = notice.kind === "ban" ? bans.find((ban) => ban.guild_id === notice.guild_id)?.reason : notice.reason;
  return reason ? text.reason({ reason }) : "";
}

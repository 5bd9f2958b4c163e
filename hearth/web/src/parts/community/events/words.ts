// The time, place and rhythm of an event in words, and whether the person may change the event.
import type { Permission } from "../../../core/guilds/permissions.ts";
import { type Occurrence, type Planned, Where } from "../../../core/community/planned.ts";
import type { Channel } from "../../../core/api/types.ts";
import { dayAndTime } from "../../../core/time/time.ts";
import { channels, may, mayIn } from "../../../store/guilds/channels.ts";
import { myId } from "../../../store/users/session.ts";
import { today } from "../../../store/time/clock.ts";
import type { IconName } from "../../../ui/Icon.tsx";
import { whyHeld } from "../../moderation/held.ts";

/** Return the start and end in the reader's time zone. */
export const whenOf = (date: Planned | Occurrence): string =>
  dayAndTime(Date.parse(date.scheduled_start_time), today(), Date.parse(date.scheduled_end_time ?? ""));

export const placeOf = (event: Planned): string => event.entity_metadata?.location ?? channels[event.channel_id ?? ""]?.name ?? "";

export const iconOf = (event: Planned): IconName => (event.entity_type === Where.STAGE ? "stage" : event.entity_type === Where.VOICE ? "volume" : "place");

const ON_STAGE: Permission[] = ["MANAGE_CHANNELS", "MUTE_MEMBERS", "MOVE_MEMBERS"];

/** Return whether the person may host in a place: the events of others, or with `own` only their own. */
export function mayHost(guildId: string, where: number, channel: Channel | undefined, own = true): boolean {
  const has = (one: Permission) => (channel ? may(channel, one) : mayIn(guildId, one));
  const there = where === Where.STAGE ? ON_STAGE.every(has) : where !== Where.VOICE || has("CONNECT");
  return there && (has("MANAGE_EVENTS") || (own && has("CREATE_EVENTS")));
}

export const mayChange = (event: Planned): boolean => mayHost(event.guild_id, event.entity_type, channels[event.channel_id ?? ""], event.creator_id === myId());

/** Send the person's answer to an event. If they are held back, fail with that reason. */
export async function answer(event: Planned, send: () => Promise<unknown>): Promise<void> {
  const why = whyHeld(event.guild_id);
  if (why) throw new Error(why);
  await send();
}

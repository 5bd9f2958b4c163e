// Actions on scheduled events: plan them, attend them, and change single dates of a series.
import { request } from "../../api/client.ts";
import { download } from "../../api/download.ts";
import type { CalendarAddressObject } from "../../core/api/schema.ts";
import type { Occurrence, Planned } from "../../core/community/planned.ts";
import type { Id, User } from "../../core/api/types.ts";
import { publicOrigin } from "../../store/shell/origins.ts";
import { token } from "../../store/users/session.ts";
import { learn } from "../../store/users/users.ts";

const pathOf = (event: Planned) => `/guilds/${event.guild_id}/scheduled-events/${event.id}`;

/** Return the events of a guild with their numbers of attendees, the earliest first. */
export async function listEvents(guildId: Id): Promise<Planned[]> {
  const found = await request<Planned[]>("GET", `/guilds/${guildId}/scheduled-events`, { query: { with_user_count: true } });
  for (const { creator } of found) if (creator) learn(creator);
  return found;
}

export function createEvent(guildId: Id, body: Record<string, unknown>): Promise<Planned> {
  return request<Planned>("POST", `/guilds/${guildId}/scheduled-events`, { body: { ...body, privacy_level: 2 } });
}

export function changeEvent(event: Planned, body: Record<string, unknown>): Promise<Planned> {
  return request<Planned>("PATCH", pathOf(event), { body });
}

export async function deleteEvent(event: Planned): Promise<void> {
  await request("DELETE", pathOf(event));
}

/** Answer for an event or all of its dates. Null withdraws the answer. */
export async function attend(event: Planned, response: number | null): Promise<void> {
  if (response === null) await request("DELETE", `${pathOf(event)}/users/@me`);
  else await request("PUT", `${pathOf(event)}/users/@me`, { body: { response } });
}

/** Return the IDs of the first hundred people who attend an event or one of its dates, or who can't go. */
export async function listAttendees(event: Planned, declined: boolean, dateId?: Id): Promise<Id[]> {
  const query = { declined };
  const found = await (dateId
    ? request<{ user: User }[]>("GET", `${pathOf(event)}/${dateId}/users`, { query })
    : request<{ user: User }[]>("GET", `${pathOf(event)}/users`, { query }));
  for (const { user } of found) learn(user);
  return found.map(({ user }) => user.id);
}

export function listDates(event: Planned): Promise<Occurrence[]> {
  return request<Occurrence[]>("GET", `${pathOf(event)}/occurrences`);
}

/** Answer for one date. With null, the answer for its series counts again. */
export async function attendDate(event: Planned, dateId: Id, response: number | null): Promise<void> {
  await request("PUT", `${pathOf(event)}/${dateId}/users/@me`, { body: { response } });
}

export function downloadEvent(event: Planned): Promise<Blob> {
  return download(`/api/v10${pathOf(event)}/event.ics`, token() ?? "");
}

/** Return the secret URL of the user's calendar. */
export async function loadCalendarAddress(): Promise<string> {
  const { path } = await request<CalendarAddressObject>("PUT", "/users/@me/calendar");
  return publicOrigin() + path;
}

export async function resetCalendarAddress(): Promise<void> {
  await request("DELETE", "/users/@me/calendar");
}

/** Move or cancel one date. With null, the date follows its series again. */
export async function changeDate(event: Planned, date: Occurrence, change: Record<string, unknown> | null): Promise<void> {
  const path = `${pathOf(event)}/exceptions`;
  if (!change) await request("DELETE", `${path}/${date.event_exception_id}`);
  else if (date.has_exception) await request("PATCH", `${path}/${date.event_exception_id}`, { body: change });
  else await request("POST", path, { body: { ...change, original_scheduled_start_time: date.original_scheduled_start_time } });
}

// Reads the security history, and finds the alerts that this device should announce.
import { request } from "../../api/client.ts";
import type { SecurityEventObject, SecurityHistoryObject } from "../../core/api/schema.ts";
import { compare, rawIdAt } from "../../core/api/snowflake.ts";
import type { Id } from "../../core/api/types.ts";
import { alertMark, dismissAlertsThrough, setSecurityAlerts, unexplainedAlerts } from "../../store/users/securityAlerts.ts";
import { token } from "../../store/users/session.ts";

const PAGE_SIZE = 50;

export function listSecurityEvents(limit: number, before?: Id): Promise<SecurityHistoryObject> {
  return request("GET", "/users/@me/security/history", { query: { limit, before } });
}

/** Return the events after this device's mark, or without one, since its login. */
async function listUnseenEvents(): Promise<{ events: SecurityEventObject[]; since: Id }> {
  const events: SecurityEventObject[] = [];
  for (;;) {
    const page = await listSecurityEvents(PAGE_SIZE, events.at(-1)?.id);
    const since = alertMark() ?? rawIdAt(Date.parse(page.session_started_at) + 1);
    const unseen = page.events.filter((event) => compare(event.id, since) > 0);
    events.push(...unseen);
    // Harmless events must not push an alert out of view.
    if (unseen.length < PAGE_SIZE) return { events, since };
  }
}

let checks = 0;

export async function checkSecurityAlerts(): Promise<void> {
  const check = ++checks;
  const session = token();
  const { events, since } = await listUnseenEvents();
  if (check !== checks || session !== token()) return;
  const alerts = unexplainedAlerts(events);
  // With a mark, the alerts outlast a logout. Without alerts, the next page load needs no request.
  dismissAlertsThrough(alerts.length ? since : (events[0]?.id ?? since));
  setSecurityAlerts(alerts);
}

// Logins and changes to the account that this device should announce.
import { createSignal } from "solid-js";
import type { SecurityEventObject } from "../../core/api/schema.ts";
import { compare, newer } from "../../core/api/snowflake.ts";
import type { Id } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { claimEvent, eventTypesOf, type OwnChange } from "../../core/users/securityEvents.ts";
import type { Reducers } from "../events.ts";
import { keep, read, watchOtherTabs } from "../shell/kept.ts";
import { myId } from "./session.ts";

/** For each user, the ID up to which this device has nothing to announce. It stays here, where an intruder can't advance it. */
export const ALERT_MARKS = "securityMarks";
const OWN_CHANGES = "ownChanges";
const MAX_OWN_CHANGES = 20;

const storedMarks = () => read<Record<Id, Id>>(ALERT_MARKS, {});

const [marks, setMarks] = createSignal(storedMarks());
const [newestAlertId, setNewestAlertId] = createSignal<Id>();
/** The newest event since the page connected, so that an open history can reload. */
const [newestEventId, setNewestEventId] = createSignal<Id>();
const [found, setFound] = createSignal<{ userId: Id; alerts: SecurityEventObject[] }>();
export { newestEventId };

watchOtherTabs(
  () => ALERT_MARKS,
  () => setMarks(storedMarks()),
);

export const alertMark = (): Id | undefined => marks()[myId()];

const isUnseen = (id: Id) => compare(id, alertMark() ?? "0") > 0;

/** Return the ID of the newest alert, if this device hasn't dealt with it. */
export function unseenAlertId(): Id | undefined {
  const id = newestAlertId();
  return id && isUnseen(id) ? id : undefined;
}

/** Return the alerts for the banner, newest first. */
export function securityAlerts(): SecurityEventObject[] {
  const last = found();
  return last?.userId === myId() ? last.alerts.filter((alert) => isUnseen(alert.id)) : [];
}

export function setSecurityAlerts(alerts: SecurityEventObject[]): void {
  setFound({ userId: myId(), alerts });
}

/** Stop announcing the alerts up to an ID, in every tab. */
export function dismissAlertsThrough(id: Id): void {
  const all = { ...marks(), ...storedMarks() };
  all[myId()] = newer(all[myId()], id) ?? id;
  keep(ALERT_MARKS, all);
  setMarks(all);
}

const ownChanges = (): OwnChange[] => read<OwnChange[]>(OWN_CHANGES, []);

/** Remember a request if it may cause an event, so that no tab takes that event for an intruder's. */
export function noteOwnChange(method: string, path: string, body: unknown): void {
  const types = eventTypesOf(method, path, body);
  if (types.length) keep(OWN_CHANGES, [...ownChanges(), { types, at: serverNow() }].slice(-MAX_OWN_CHANGES));
}

/** Return the alerts that this browser didn't cause. `events` has the newest first, and so has the result. */
export function unexplainedAlerts(events: SecurityEventObject[]): SecurityEventObject[] {
  const changes = ownChanges();
  const alerts = events.toReversed().filter((event) => event.alert && !claimEvent(event, changes));
  if (changes.length) keep(OWN_CHANGES, changes);
  return alerts.toReversed();
}

export const reducers: Reducers = {
  READY: (d: { security_alert_id?: Id }) => setNewestAlertId(d.security_alert_id),
  SECURITY_EVENT_CREATE(d: SecurityEventObject) {
    setNewestEventId(d.id);
    if (d.alert) setNewestAlertId(d.id);
  },
};

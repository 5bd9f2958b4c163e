// Keeps a page from repeating what the server pushes.
import { type Decision, listDecisions } from "../../actions/notifications/push.ts";
import { afterCrowd } from "../../actions/users/session.ts";
import { compare } from "../../core/api/snowflake.ts";
import type { Id } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { reached } from "../../store/notifications/alertPrefs.ts";
import { isAway } from "../../store/users/idle.ts";
import { touch } from "../../ui/media.ts";

/** A little less than the server waits for a confirmation. */
const LATE_MS = 2000;
/** Lets the rest of a replay arrive, and the server record a push that is on its way. */
const SETTLE_MS = 1000;

/** Return whether this is a phone that has reported its user as away, and gets pushes instead. */
export const isLeftToPush = (): boolean => touch() && isAway() && reached() === true;

/** Return whether an event arrives so late that the server may have given up on this page. */
export const mayBePushed = (dueMs: number): boolean => serverNow() - dueMs > LATE_MS;

/** The request that all events of one replay share. */
let nextDecisions: Promise<Decision[]> | null = null;

async function loadDecisions(): Promise<Decision[]> {
  await new Promise((done) => setTimeout(done, SETTLE_MS));
  const load = () => {
    nextDecisions = null;
    return listDecisions();
  };
  // A second notification is better than none.
  return afterCrowd(load).catch(() => []);
}

/** Call `notify`, unless the server has pushed this message or a later one of its channel. */
export function unlessPushed(channelId: Id, messageId: Id, notify: () => void): void {
  const covers = (decision: Decision) =>
    decision.result === "sent" && decision.channel_id === channelId && compare(decision.message_id, messageId) >= 0;
  nextDecisions ??= loadDecisions();
  void nextDecisions.then((decisions) => {
    if (!decisions.some(covers)) notify();
  });
}

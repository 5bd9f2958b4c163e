// Problems of the server. Only its operators get them.
import { createSignal } from "solid-js";
import type { Reducers } from "../events.ts";

/** The reason why backups wait until an operator lets this server use their place. */
export type TakeOver = "other_copy" | "owner_missing" | "backups_missing";

export interface ServerAlert {
  key: string;
  text: string;
  remedy: string;
  since: string;
  take_over?: TakeOver | null;
}

const [serverAlerts, setServerAlerts] = createSignal<ServerAlert[]>([]);
export { serverAlerts };

export const reducers: Reducers = {
  READY: () => setServerAlerts([]),
  SERVER_ALERTS_UPDATE: (d: { alerts: ServerAlert[] }) => setServerAlerts(d.alerts),
};

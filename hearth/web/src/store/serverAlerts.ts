// Problems of the server. Only its operators get them.
import { createSignal } from "solid-js";
import type { Reducers } from "./events.ts";

export interface ServerAlert {
  key: string;
  text: string;
  remedy: string;
  since: string;
}

const [serverAlerts, setServerAlerts] = createSignal<ServerAlert[]>([]);
export { serverAlerts };

export const reducers: Reducers = {
  READY: () => setServerAlerts([]),
  SERVER_ALERTS_UPDATE: (d: { alerts: ServerAlert[] }) => setServerAlerts(d.alerts),
};

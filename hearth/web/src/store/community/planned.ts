// The scheduled events that are planned or running, of all guilds.
import { createSignal } from "solid-js";
import type { Planned } from "../../core/community/planned.ts";
import type { Id } from "../../core/api/types.ts";
import type { Reducers } from "../events.ts";

type Whole = { id: Id; guild_scheduled_events?: Planned[] };

const [planned, setPlanned] = createSignal<Planned[]>([]);

export const plannedIn = (guildId: Id): Planned[] => planned().filter((one) => one.guild_id === guildId);

/** The names of events that have left the list, because the notice of a cancellation arrives afterward. */
const formerNames = new Map<Id, string>();

export const eventName = (id: Id): string | undefined => planned().find((one) => one.id === id)?.name ?? formerNames.get(id);

const eventsOf = (guild: Whole) => guild.guild_scheduled_events ?? [];
const others = (guild: Whole) => planned().filter((one) => one.guild_id !== guild.id);
const without = (event: Planned) => planned().filter((one) => one.id !== event.id);
function remove(event: Planned): void {
  formerNames.set(event.id, event.name);
  setPlanned(without(event));
}
// Statuses above 2 are completed and cancelled.
const put = (d: Planned) => (d.status > 2 ? remove(d) : setPlanned([...without(d), d]));
/** Tell open lists that their numbers of attendees are old. */
const touch = () => setPlanned((all) => [...all]);

export const reducers: Reducers = {
  READY: (d: { guilds: Whole[] }) => setPlanned(d.guilds.flatMap(eventsOf)),
  GUILD_CREATE: (d: Whole) => setPlanned([...others(d), ...eventsOf(d)]),
  GUILD_DELETE: (d: Whole) => setPlanned(others(d)),
  GUILD_SCHEDULED_EVENT_CREATE: put,
  GUILD_SCHEDULED_EVENT_UPDATE: put,
  GUILD_SCHEDULED_EVENT_DELETE: remove,
  GUILD_SCHEDULED_EVENT_USER_ADD: touch,
  GUILD_SCHEDULED_EVENT_USER_REMOVE: touch,
  GUILD_SCHEDULED_EVENT_USER_DECLINE: touch,
};

// Counts the changes that concern the bots of a community, so that open pages load them again.
import { createStore } from "solid-js/store";
import type { Id } from "../../core/api/types.ts";
import { addStore } from "../index.ts";

const [botChanges, setBotChanges] = createStore<Record<Id, number>>({});
export { botChanges };

const changed = (d: { guild_id: Id }) => setBotChanges(d.guild_id, (count = 0) => count + 1);

addStore({ reducers: { GUILD_INTEGRATIONS_UPDATE: changed, GUILD_ROLE_UPDATE: changed } });

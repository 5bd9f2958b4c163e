// Counts the changes of join requests, so that their lists load again.
import { createSignal } from "solid-js";
import { addStore } from "../index.ts";

const [requestChanges, setChanges] = createSignal(0);
export { requestChanges };

const note = () => setChanges((count) => count + 1);

addStore({ reducers: { READY: note, GUILD_JOIN_REQUEST_CREATE: note, GUILD_JOIN_REQUEST_UPDATE: note, GUILD_JOIN_REQUEST_DELETE: note } });

// A placeholder means that something is loading, so whatever waits for the connection says that instead.
import { notLoaded } from "../../i18n/notLoaded.ts";
import { seemsConnected } from "../../store/users/session.ts";

/** Return the text that replaces a placeholder, or nothing while there is a connection. */
export const offlineNote = (): string | undefined => (seemsConnected() ? undefined : notLoaded.offline);

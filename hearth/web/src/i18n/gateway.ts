// Why the server ended a session.
import { texts } from "./index.ts";

export const gateway = texts("gateway", {
  loggedOut: "You were logged out. Log in again.",
  old: "This page is out of date. Reload to update.",
  windows: "%server% is open in too many windows. Close some of them.",
});

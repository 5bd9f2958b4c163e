// Why the server ended a session.
import { texts } from "./index.ts";

export const gateway = texts("gateway", {
  loggedOut: "You were logged out. Log in again.",
  changeUnanswered: "You were logged out, and your change was probably saved. If you chose a new password, log in with it.",
  old: "This page is out of date. Reload to update.",
  windows: "%server% is open in too many windows. Close some of them.",
});

// The frame around an alert for operators. The alert itself comes from the server, in English.
import { texts } from "./index.ts";

export const serverAlerts = texts("serverAlerts", {
  title: "Server alert",
  who: "Only operators see this",
  count: "{number} of {all}",
  open: "Fix it in the console",
  next: "Next alert",
  hide: "Hide until this changes",
});

// The checklist of a new community.
import { texts } from "./index.ts";

export const firstSteps = texts("firstSteps", {
  title: "First steps",
  count: "{done} of {all} done",
  done: "Done:",
  icon: "Add an icon",
  message: "Say hello",
  invite: "Invite your friends",
  rules: "Set the rules",
  gifs: "Optional: turn on GIF search for this server",
  dismiss: "Dismiss checklist",
  finished: "{community} is all set.",
});

// The checklist of a new community.
import { texts } from "./index.ts";

export const firstSteps = texts("firstSteps", {
  title: "First steps",
  count: "{done} of {all} done",
  done: "Done:",
  icon: "Add an icon",
  message: "Say hello",
  invite: "Get someone to join",
  rules: "Set the rules",
  dismiss: "Remove the checklist",
  finished: "{community} is all set.",
});

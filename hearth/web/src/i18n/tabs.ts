// A phone's bottom tabs.
import { texts } from "./index.ts";

export const tabs = texts("tabs", {
  label: "Tabs",
  news: { one: "{name}, {count} new item", other: "{name}, {count} new items" },
  choose: "Choose a community to see its channels.",
  none: "You aren't in a community yet.",
  join: "Join a community",
  preview: { own: "You: {text}", named: "{name}: {text}", draft: "Draft", blocked: "Blocked message", empty: "No messages yet" },
});

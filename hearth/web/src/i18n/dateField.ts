// Texts of the fields for dates and times.
import { texts } from "./index.ts";

export const dateField = texts("dateField", {
  example: "Example: {example}",
  unreadable: "Use a format such as {example}.",
  tooEarly: "Choose {date} or later.",
  calendar: "Open calendar",
  clock: "Open clock",
  presets: { day: "Day", time: "Time", duration: "Duration" },
});

// Labels of the menu items that copy an ID.
import { texts } from "./index.ts";

export const copyId = texts("copyId", {
  user: "Copy user ID",
  guild: "Copy community ID",
  channel: "Copy channel ID",
  category: "Copy category ID",
  thread: "Copy thread ID",
  message: "Copy message ID",
  role: "Copy role ID",
});

// Threads on the first page: the buttons and notes that lead to them.
import { texts } from "./index.ts";

export const threadLinks = texts("threadLinks", {
  list: "Threads",
  back: "Back to {channel}",
  start: "Create thread",
  started: "{name} started a thread.",
  system: {
    added: "{name} added {other} to the thread.",
    removed: "{name} removed {other} from the thread.",
    renamed: "{name} renamed the thread to “{text}”.",
  },
  locked: "This thread is locked. Only moderators can post.",
  closed: "You don't have permission to send messages in this channel's threads.",
  forum: "{name}, forum",
});

// Texts of a conversation's media grid.
import { texts } from "./index.ts";

export const gallery = texts("gallery", {
  title: "Media",
  none: "Images and videos that people upload here appear in this list.",
  noHistory: "You don't have permission to view this channel's message history.",
  indexing: "Messages are still being indexed. Media will appear automatically.",
  behind: "Messages are still being indexed, so some media may be missing.",
  more: "Show more",
});

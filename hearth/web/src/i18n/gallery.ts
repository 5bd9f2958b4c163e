// Texts of the panel with images, files and links.
import { texts } from "./index.ts";

export const gallery = texts("gallery", {
  title: "Media",
  tabs: { label: "Show", images: "Images", files: "Files", links: "Links" },
  scope: { label: "Show from", here: "This channel", guild: "This community" },
  noFiles: "Documents and other files that people upload appear in this list.",
  noLinks: "Links that people post appear in this list.",
  spoiler: "Show spoiler",
  none: "Images and videos that people upload here appear in this list.",
  noHistory: "You don't have permission to view this channel's message history.",
  indexing: "Messages are still being indexed. Media will appear automatically.",
  behind: "Messages are still being indexed, so some media may be missing.",
  more: "Show more",
});

// Texts of attachments that cannot be shown, of text previews, and of failed uploads.
import { texts } from "./index.ts";

export const media = texts("media", {
  audioOnly: "Your browser can't display this video, only play its audio. Download it to watch it.",
  loadFailed: "Couldn't load this file. Check your connection.",
  gone: "This file is no longer available.",
  retryImage: "Image failed to load. Retry",
  damaged: "No preview: this image is damaged or incomplete.",
  tooLarge: "No preview: this image has too many pixels or frames.",
  expand: "Expand",
  collapse: "Collapse",
  contents: "Contents of {name}",
  truncated: "Download the file to see the rest.",
  encoding: "Encoding",
  proxyLimit: "This is too large for the server's proxy. Send a smaller file, or ask the operator to raise the limit.",
  interrupted: "The upload keeps getting cut off. Your connection may be unstable, or a proxy may limit file size.",
  altered: "This file is damaged, or isn't the one that was sent.",
  typeRefused: "This server doesn't allow files of this type.",
  keepsLocation: "This browser can't remove the location from this image. Send it as a JPEG, or unchanged in a ZIP file.",
  keepsMetadata: "Files other than photos may keep details such as their author or location.",
  unreadable: "Can't read this file. It may be a folder, or it was moved or changed.",
});

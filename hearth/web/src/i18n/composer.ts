// Texts around writing a message.
import { texts } from "./index.ts";

export const composer = texts("composer", {
  placeholder: "Message {channel}",
  /** The placeholder on phones, where the header has the name of the channel. */
  short: "Message",
  send: "Send",
  later: "Send later",
  emoji: "Emoji",
  stickers: "Stickers",
  attach: "Attach files",
  filesToAttach: "Files to attach",
  record: "Record a voice message",
  suggestions: "Suggestions",
  tooLong: "Too long: {count} of {limit} characters.",
  drop: "Drop files to attach them in {channel}",
  reply: {
    to: "Replying to {name}",
    cancel: "Cancel reply",
    mentions: "Mention {name} in the reply",
    on: "on",
    off: "off",
  },
  closed: {
    held: "You can only read for now.",
    channel: "Only some roles can post in {channel}.",
    viewing: "They can't post in {channel}.",
    timedOut: "You're timed out until {time}. You can still read messages.",
  },
  slow: {
    on: "Slow mode: one message every {time}.",
    left: "Slow mode: you can post again in {time}.",
  },
  typing: {
    one: "{name} is typing…",
    two: "{name} and {other} are typing…",
    three: "{name}, {other} and {third} are typing…",
    many: "Several people are typing…",
  },
  notes: {
    role: "role",
    everyone: "everyone who can see this channel",
    online: "everyone who is online and can see this channel",
    here: "this community",
  },
  files: {
    list: "Attached files",
    tooMany: { one: "A message takes up to {most} files. {count} file was left out.", other: "A message takes up to {most} files. {count} files were left out." },
    notAllowed: "You can't attach files here.",
    describe: "Describe this image (alt text)",
    describeOther: "Add a description",
    describeFile: "Description of {name}, for people who can't see it",
    progress: "{percent}% of {size}",
    uploading: "Uploading {name}",
    retry: "Upload {name} again",
    spoiler: "Mark {name} as a spoiler",
    remove: "Remove {name}",
    lost: "{name}: the page was closed before the upload finished. Attach the file again.",
    closed: "The page was closed before the files were uploaded. Attach them again.",
    lostHere: "Not uploaded before the page was reloaded. Attach it again.",
    noPlace: "The server has no room for this file.",
  },
});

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
  filesToAttach: "Files to attach",
  record: "Record a voice message",
  suggestions: "Suggestions",
  tooLong: "Too long: {count} of {limit} characters.",
  drop: "Drop files to upload to {channel}",
  reply: {
    to: "Replying to {name}",
    cancel: "Cancel reply",
    mentions: "Mention {name} in the reply",
    on: "on",
    off: "off",
  },
  closed: {
    held: "You can't send messages here yet.",
    channel: "You don't have permission to send messages in {channel}.",
    viewing: "They can't send messages in {channel}.",
    deleted: "This account was deleted. You can still read the conversation.",
    timedOut: "You're timed out until {time}. You can still read messages.",
  },
  slow: {
    on: "Slowmode: one message every {time}.",
    left: "Slowmode: you can post again in {time}.",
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
    tooMany: { one: "You can attach up to {most} files. {count} file was skipped.", other: "You can attach up to {most} files. {count} files were skipped." },
    notAllowed: "You can't attach files here.",
    describe: "Add alt text",
    describeOther: "Add a description",
    describeFile: "Description of {name} (alt text)",
    progress: "{percent}% of {size}",
    uploading: "Uploading {name}",
    retry: "Upload {name} again",
    spoiler: "Mark {name} as a spoiler",
    remove: "Remove {name}",
    lost: "{name}: the page was closed before the upload finished. Attach the file again.",
    closed: "The page was closed before the files were uploaded. Attach them again.",
    lostHere: "A page reload interrupted this upload. Attach the file again.",
    noPlace: "The server doesn't have enough space for this file.",
  },
});

// Texts of messages that are sent later.
import { texts } from "./index.ts";

export const scheduled = texts("scheduled", {
  intro: "Your message will be sent at this time, even if you're offline.",
  action: "Schedule",
  set: "Scheduled: {time}",
  waiting: { one: "{count} scheduled message", other: "{count} scheduled messages" },
  failed: { one: "{count} scheduled message wasn't sent", other: "{count} scheduled messages weren't sent" },
  notSent: "A scheduled message wasn't sent. {reason}",
  title: "Scheduled messages",
  none: "No scheduled messages. Write a message, then choose “Send later”.",
  where: "{channel} · {time}",
  elsewhere: "Unknown channel",
  now: "Send now",
  goneWhileEditing: "That message is no longer scheduled. Your text is now a draft in its channel.",
  removed: "Message deleted.",
  text: "Message",
  files: "Files",
  reply: "Reply to {name}",
  replyElsewhere: "Reply to an earlier message",
  ask: {
    title: "Delete this scheduled message?",
    text: "Its attachments will be deleted too. This can't be undone.",
  },
});

// Texts for moving messages.
import { texts } from "./index.ts";

export const moves = texts("moves", {
  title: { one: "Move {count} message", other: "Move {count} messages" },
  intro: "Messages keep their author, time and reactions, and old links still work. Their authors are told.",
  merge: {
    title: "Merge “{name}”",
    intro: "All its messages move to the place that you choose. Then it's closed and locked.",
    action: "Merge",
  },
  post: {
    title: "Move or merge “{name}”",
    intro:
      "Choose another forum to move this post there. Choose any other place to merge its messages into it, and close the post.",
  },
  find: "Move to",
  newThread: "Start a new thread",
  name: "Title",
  newPostIn: "New post in {place}",
  newThreadIn: "New thread in {place}",
  action: "Move",
  anyway: "Move anyway",
  done: { one: "{count} message was moved to {place}.", other: "{count} messages were moved to {place}." },
  notUndone: "This move can't be undone, because the messages or their channels have changed.",
  warnings: {
    readers: "More people may be able to read these messages in {place}.",
    age_restriction: "These messages come from an age-restricted channel, and {place} isn't one.",
    archive: "{place} is published on the web, but these messages won't appear there for now. That needs each author's consent.",
    retention: "{place} deletes messages or files sooner. Those that are already too old will be deleted in a day.",
  },
  published: {
    one: "{place} is published on the web. {count} message from this move will appear there.",
    other: "{place} is published on the web. {count} messages from this move will appear there.",
  },
  obstacles: {
    system_message: "System messages can't be moved.",
    has_thread: "A message by {name} has a thread, so it can't be moved. Merge the thread instead.",
    interactive: "A message by {name} has buttons or a role menu that work only in this channel.",
    published: "A message by {name} is a published announcement, so it can't be moved.",
    synced: "A message by {name} is still kept in sync by an import, so it can't be moved yet.",
    too_many_reactions: "A message by {name} has too many reactions or votes to be moved.",
    too_many_messages: "There are too many messages to merge at once. Select some and move those first.",
    author_access:
      "{name} can't read {place}, and could no longer edit or delete their messages. Give them access first, or choose another place.",
    longer_retention: "{place} keeps messages longer than their authors were told here. Choose another place.",
    opens_post: "The first message already opens a post, so it can't start another one. Choose an existing post.",
    wider_forum: "More people can read {place}, so the post can't move there. Merge it into one of that forum's posts instead.",
    exporting: "This community is being exported. Move the messages when that's finished.",
  },
  view: "View in {place}",
  quoted: "“{name}”",
  mergedInto: "Merged into {place}",
});

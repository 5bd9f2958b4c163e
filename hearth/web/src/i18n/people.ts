// People: notes and nicknames for friends, the custom status, and the members of groups.
import { texts } from "./index.ts";

export const people = texts("people", {
  note: { label: "Note", hint: "Other members can't see this note." },
  nickname: {
    action: "Change friend nickname",
    title: "{name}'s nickname",
    intro: "Shown to you in direct messages, groups and your friends list. Your friend won't see it. Leave it blank to use their display name.",
    label: "Nickname",
  },
  status: {
    set: "Set custom status",
    change: "Edit custom status",
    remove: "Clear custom status",
    title: "Custom status",
    intro: "Shown with your name to friends and members of your communities.",
    text: "What's happening?",
    example: "Baking bread",
    emoji: "Choose an emoji",
    noEmoji: "Remove emoji",
    end: "Clear after",
    never: "Don't clear",
    today: "Today",
  },
  group: {
    members: "Members",
    owner: "Owner",
    add: "Add people",
    addTo: "Add people to {name}",
    intro: "Select friends to add. They'll be able to read the group's message history.",
    introDirect: "Select friends to start a new group. Messages from this conversation won't be shared with it.",
    none: "All your friends are in this group.",
    remove: "Remove {name}",
    removeTitle: "Remove {name} from the group?",
    removeText: "They'll lose access to the group's messages. You can add them again later.",
    removeAction: "Remove",
  },
});

// Texts for contacting the moderators: the member's form, the moderators' list and the setup.
import { texts } from "./index.ts";

export const contact = texts("contact", {
  intro: "This opens a private thread. Only you and the moderators of {name} can read it.",
  readOnly: "While you're restricted, you can write more there only after a moderator has replied.",
  subject: "Subject",
  message: "Message",
  send: "Send",
  tooSoon: "You can't open another request yet. Try again in {time}.",
  list: {
    title: "Open requests",
    intro: "Members have contacted the moderators in these private threads. Archive a thread to close its request.",
    waiting: "Waiting",
    answered: "Answered",
  },
  setup: {
    about: "Members get an item in the community menu that opens a private thread with your moderators.",
    create: "Set up",
    change: "Change",
    turnOff: "Turn off",
    channel: "Channel for the threads",
    channelHint: "Members need to see this channel. Only those who can manage its threads see other people's requests.",
    role: "Role to notify",
    roleHint: "The role needs Manage threads in that channel.",
    noRoles: "Create a role for your moderators first.",
    summary: "Requests go to {role} in {channel}.",
  },
  problems: {
    channel_unusable: "Paused, because the channel is deleted, age-restricted or no longer a text channel. Choose another.",
    role_unknown: "Paused, because the role is deleted. Choose another.",
    not_private: "Paused, because everyone could read the requests. Take Manage threads away from @everyone in the channel.",
    role_not_allowed:
      "Paused, because the role can't answer. In the channel, allow it View channel, Read message history, Send messages in threads and Manage threads.",
    role_empty: "Paused, because nobody has the role. Give it to your moderators.",
    members_not_allowed:
      "Some members can't ask or reply. In the channel, allow @everyone View channel, Read message history and Send messages in threads.",
  },
});

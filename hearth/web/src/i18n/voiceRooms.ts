// Texts of voice rooms, which members create by joining a channel.
import { texts } from "./index.ts";

export const voiceRooms = texts("voiceRooms", {
  title: "Voice rooms",
  about: "Members join one channel and get a voice room of their own, which they can name, limit and lock.",
  setUp: "Set up rooms",
  setUpTitle: "Set up voice rooms",
  lifetime:
    "A room is deleted with its text chat shortly after everyone has left. If it has messages, you can restore it for a limited time in Community settings → Recovery.",
  inherits: "Rooms have the permissions of this channel and its category. Moderators can always join.",
  channel: "Channel to join",
  newChannel: "New voice channel",
  defaultName: "Create a room",
  needsPermission: "You need the Manage channels permission to set this up.",
  open: { one: "{count} open room", other: "{count} open rooms" },
  turnOff: "Turn off",
  turnOffIn: "Turn off rooms in {name}",
  edit: "Edit {name}",
  createsRooms: "Create a room for each member who joins",
  door: "Join to get a room of your own. It's deleted with its chat shortly after everyone has left.",
  lockedDoor: "This room is locked. Ask its creator to let you in.",
  chat: "This chat is deleted shortly after everyone has left the room. A moderator can restore it for a limited time.",
  lock: "Lock room",
  lockHint: "Everyone who is here can stay. Others can't join or read the chat unless you add them. Moderators can always join.",
  moderated: "A moderator has set this, so you can't change it.",
  addGuest: "Let someone in",
  guests: "Allowed in",
  removeGuest: "Remove {name}",
});

// Texts of the user menu, the profile card and the profile editor.
import { texts } from "./index.ts";

export const userProfile = texts("userProfile", {
  owner: "Community owner",
  menu: {
    profile: "Profile",
    mention: "Mention",
    call: "Call",
    addNote: "Add note",
    editNote: "Edit note",
    cancelRequest: "Cancel friend request",
    editGuildProfile: "Edit community profile",
    permissions: "View permissions",
    modView: "Open in mod view",
    removeTimeout: "Remove timeout",
    volume: "User volume",
    bypassVerification: "Bypass verification",
  },
  confirm: {
    blockTitle: "Block {name}?",
    blockText: "They won't be able to message or call you. Blocking also removes them from your friends.",
    unfriendTitle: "Remove {name} from your friends?",
    unfriendText: "To be friends again, one of you has to send a new request.",
  },
  card: {
    mutualFriends: { one: "{count} mutual friend", other: "{count} mutual friends" },
    mutualGuilds: { one: "{count} mutual community", other: "{count} mutual communities" },
    created: "Account created",
    joined: "Member since",
    started: "Started {time}",
    watch: "Watch stream",
  },
  editor: {
    scope: "Profile to edit",
    main: "Main profile",
    guildHint: "This profile appears only in this community. Anything you leave empty comes from your main profile.",
    nickname: "Nickname",
    nicknameLocked: "You don't have permission to change your nickname in this community.",
    avatar: "Change avatar",
    banner: "Change banner",
    color: "Profile color",
    defaultColor: "Use default color",
    preview: "Preview",
    reset: "Reset",
  },
  groupOwner: "Group owner",
});

// The role editor: order, icon, permission search and members.
import { texts } from "./index.ts";

export const roleSettings = texts("roleSettings", {
  empty: "Create a role to group members and give them permissions. @everyone holds the default permissions.",
  tabs: "Role settings",
  display: "Display",
  permissions: "Permissions",
  members: "Members",
  reorder: "Drag or use the arrow keys to reorder",
  moved: "{name} is at position {position}.",
  colors: { none: "No color", red: "Red", orange: "Orange", yellow: "Yellow", green: "Green", teal: "Teal", blue: "Blue", purple: "Purple", pink: "Pink" },
  customColor: "Custom color",
  icon: "Role icon",
  iconHint: "Members show the icon of their highest role that has one.",
  chooseImage: "Choose image",
  chooseEmoji: "Choose emoji",
  standardEmojiOnly: "Custom emoji can't be role icons. Choose a standard emoji or upload an image.",
  searchPermissions: "Search permissions",
  noPermissions: "No permissions found.",
  addMember: "Add member",
  searchMembers: "Search members",
  memberCount: { one: "{count} member", other: "{count} members" },
  showMore: "Show more",
});

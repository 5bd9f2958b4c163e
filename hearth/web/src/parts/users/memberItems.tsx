// The items of the user menu that manage a member: nickname, roles and sanctions.
import { giveRole, setMemberFlags, timeOut } from "../../actions/guilds/guilds.ts";
import type { Id } from "../../core/api/types.ts";
import { desk } from "../../i18n/desk.ts";
import { profile } from "../../i18n/profile.ts";
import { userProfile } from "../../i18n/userProfile.ts";
import { guilds, memberOf } from "../../store/guilds/guilds.ts";
import { myId } from "../../store/users/session.ts";
import type { MenuItem } from "../../ui/Menu.tsx";
import { attempt } from "../../ui/toast.tsx";
import { afterDryRun } from "../moderation/members/dryRun.tsx";
import { givableRoles, isModerator } from "../moderation/members/rights.ts";
import { openDialog } from "../shell/dialogs.ts";
import type { Section } from "../shell/sections.ts";
import { RoleDot } from "../guilds/roles/RoleDot.tsx";
import { moderationRights } from "./rights.ts";
import { timeoutEnd } from "./timeouts.tsx";
import { mayIn } from "../../store/guilds/channels.ts";

const text = userProfile.menu;

const BYPASSES_VERIFICATION = 1 << 2;

export function roleItems(guildId: Id, userId: Id): MenuItem[] {
  const member = memberOf(guildId, userId);
  if (!member) return [];
  return givableRoles(guildId).map((role) => {
    const checked = member.roles.includes(role.id);
    const change = checked ? "take_role" : "give_role";
    const apply = () => giveRole(guildId, userId, role.id, !checked);
    const run = () => afterDryRun(guildId, { change, role_id: role.id, user_ids: [userId] }, apply);
    return { text: role.name, sign: <RoleDot color={role.color} />, checked, run };
  });
}

/** Return the switch that exempts a member from the verification level, if the guild has one. */
function verificationItem(guildId: Id, userId: Id): MenuItem | undefined {
  const member = memberOf(guildId, userId);
  const sanctions = (["MODERATE_MEMBERS", "KICK_MEMBERS", "BAN_MEMBERS"] as const).every((name) => mayIn(guildId, name));
  const allowed = sanctions || mayIn(guildId, "MANAGE_GUILD") || mayIn(guildId, "MANAGE_ROLES");
  if (!member || member.user.bot || userId === myId() || !allowed || !guilds[guildId]?.verification_level) return undefined;
  const flags = member.flags ?? 0;
  const run = () => void attempt(() => setMemberFlags(guildId, userId, flags ^ BYPASSES_VERIFICATION));
  return { text: text.bypassVerification, fold: "phone", toggle: true, checked: Boolean(flags & BYPASSES_VERIFICATION), run };
}

export function guestSanctions(guildId: Id, userId: Id): Section {
  const moderate = (what: "messages" | "ban") => () => openDialog({ kind: "moderate", guildId, userId, what });
  return [
    mayIn(guildId, "MANAGE_MESSAGES") && { text: desk.act.messages.button, icon: "trash", bad: true, run: moderate("messages") },
    moderationRights(guildId, userId).ban && { text: profile.ban, icon: "ban", bad: true, run: moderate("ban") },
  ];
}

export function memberSections(guildId: Id, userId: Id): Section[] {
  const may = moderationRights(guildId, userId);
  const moderate = (what: keyof typeof may) => () => openDialog({ kind: "moderate", guildId, userId, what });
  const open = (kind: "person" | "access") => () => openDialog({ kind, guildId, userId });
  const roles = roleItems(guildId, userId).map((item) => ({ ...item, toggle: true }));
  const isTimedOut = timeoutEnd(guildId, userId) !== undefined;
  const removeTimeout = () => void attempt(() => timeOut(guildId, userId, 0, ""));
  return [
    [
      may.rename && { text: profile.nickname, fold: "phone", icon: "pencil", run: moderate("rename") },
      roles.length > 0 && { text: profile.roles, items: roles },
      verificationItem(guildId, userId),
      memberOf(guildId, userId) && { text: text.permissions, fold: "phone", icon: "key", run: open("access") },
      userId !== myId() && isModerator(guildId) && { text: text.modView, fold: "phone", icon: "shield", run: open("person") },
    ],
    [
      may.timeout && isTimedOut && { text: text.removeTimeout, icon: "check", run: removeTimeout },
      may.timeout && { text: profile.timeout, icon: "clock", bad: true, run: moderate("timeout") },
      may.kick && { text: profile.kick, icon: "logout", bad: true, run: moderate("kick") },
      may.ban && { text: profile.ban, icon: "ban", bad: true, run: moderate("ban") },
    ],
  ];
}

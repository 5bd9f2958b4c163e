// The items that a community's header menu and its menu in the rail share.
import type { Permission } from "../../core/guilds/permissions.ts";
import type { Id } from "../../core/api/types.ts";
import { guildMenu } from "../../i18n/guildMenu.ts";
import { shell } from "../../i18n/shell.ts";
import { channelTree, isRestricted, isVoice, may, mayIn } from "../../store/guilds/channels.ts";
import type { MenuItem } from "../../ui/Menu.tsx";
import { navigate } from "../../ui/router.ts";
import { openDialog } from "../shell/dialogs.ts";

/** Each of these permissions gives access to a part of the settings. */
const SETTINGS_PERMISSIONS: Permission[] = [
  "MANAGE_GUILD", "MANAGE_ROLES", "MANAGE_CHANNELS", "MANAGE_THREADS", "MANAGE_WEBHOOKS", "KICK_MEMBERS", "BAN_MEMBERS",
  "MODERATE_MEMBERS", "MANAGE_MESSAGES", "VIEW_AUDIT_LOG", "CREATE_GUILD_EXPRESSIONS", "MANAGE_GUILD_EXPRESSIONS",
];

/** The invite leads to the first public text channel, if there is one. */
export function inviteItems(guildId: Id): MenuItem[] {
  const allowed = channelTree(guildId)
    .flatMap((branch) => branch.channels)
    .filter((channel) => may(channel, "CREATE_INSTANT_INVITE"));
  const textChannels = allowed.filter((channel) => !isVoice(channel));
  const channelId = (textChannels.find((channel) => !isRestricted(channel)) ?? textChannels[0] ?? allowed[0])?.id;
  if (!channelId) return [];
  return [{ text: shell.channels.invite, icon: "mail", run: () => openDialog({ kind: "invite", channelId }) }];
}

export function settingsItems(guildId: Id): MenuItem[] {
  if (!SETTINGS_PERMISSIONS.some((permission) => mayIn(guildId, permission))) return [];
  return [{ text: guildMenu.settings, icon: "gear", run: () => navigate(`/settings/guild/${guildId}`) }];
}

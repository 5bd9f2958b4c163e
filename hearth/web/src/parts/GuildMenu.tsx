// The menu of the community on screen.
import type { JSX } from "solid-js";
import type { Permission } from "../core/permissions.ts";
import type { Guild } from "../core/types.ts";
import { guildMenu } from "../i18n/guildMenu.ts";
import { shell } from "../i18n/shell.ts";
import { channelTree, isRestricted, isVoice, may, mayIn } from "../store/channels.ts";
import { myId } from "../store/session.ts";
import { Menu, type MenuItem, type Spot } from "../ui/Menu.tsx";
import { navigate } from "../ui/router.ts";
import { attempt } from "../ui/toast.tsx";
import { openDialog } from "./dialogs.ts";
import { muteItem } from "./muting.ts";
import { readGuilds } from "./reading.ts";

/** Each of these permissions gives access to a part of the settings. */
const SETTINGS: Permission[] = ["MANAGE_GUILD", "MANAGE_ROLES", "MANAGE_CHANNELS", "MANAGE_THREADS", "MANAGE_WEBHOOKS", "KICK_MEMBERS", "BAN_MEMBERS", "MODERATE_MEMBERS", "MANAGE_MESSAGES", "VIEW_AUDIT_LOG", "CREATE_GUILD_EXPRESSIONS", "MANAGE_GUILD_EXPRESSIONS"];

export default function GuildMenu(props: { guild: Guild; at: Spot; onClose: () => void }): JSX.Element {
  const id = () => props.guild.id;
  /** The channel that new members see first. */
  const door = () => {
    const all = channelTree(id()).flatMap((branch) => branch.channels).filter((one) => may(one, "CREATE_INSTANT_INVITE"));
    const written = all.filter((one) => !isVoice(one));
    return written.find((one) => !isRestricted(one)) ?? written[0] ?? all[0];
  };
  const leave = () => void attempt(async () => (await import("./questions.ts")).askToLeaveGuild(props.guild));
  const items = (): MenuItem[] => {
    const list: MenuItem[] = [];
    const entrance = door();
    if (entrance) list.push({ text: shell.channels.invite, icon: "mail", run: () => openDialog({ kind: "invite", channelId: entrance.id }) });
    list.push(...readGuilds([id()]), muteItem(props.at, id()));
    list.push({ text: shell.notifications, icon: "bell", run: () => openDialog({ kind: "notify", guildId: id() }) });
    const has = (feature: RegExp) => props.guild.features?.some((one) => feature.test(one));
    if (has(/WELCOME|GUIDE/)) list.push({ text: guildMenu.welcome, icon: "compass", run: () => openDialog({ kind: "welcome", guildId: id(), step: "guide" }) });
    if (has(/ONBOARDING/)) list.push({ text: guildMenu.roles, icon: "shield", run: () => openDialog({ kind: "welcome", guildId: id(), step: "roles" }) });
    if (has(/^IMPORTED$/)) list.push({ text: guildMenu.claim, icon: "archive", run: () => openDialog({ kind: "claim", guildId: id() }) });
    if (mayIn(id(), "CHANGE_NICKNAME")) list.push({ text: guildMenu.nickname, icon: "pencil", run: () => openDialog({ kind: "moderate", guildId: id(), userId: myId(), what: "rename" }) });
    if (mayIn(id(), "MANAGE_CHANNELS")) list.push({ text: shell.channels.add, icon: "plus", apart: true, run: () => openDialog({ kind: "channel", guildId: id() }) });
    if (mayIn(id(), "CREATE_EVENTS") || mayIn(id(), "MANAGE_EVENTS")) {
      list.push({ text: guildMenu.createEvent, icon: "calendar", run: () => openDialog({ kind: "events", guildId: id(), create: true }) });
    }
    if (SETTINGS.some((one) => mayIn(id(), one))) {
      list.push({ text: guildMenu.settings, icon: "gear", run: () => navigate(`/settings/guild/${id()}`) });
      list.push({ text: guildMenu.viewAs, icon: "eye", run: () => openDialog({ kind: "viewAs", guildId: id() }) });
    }
    const owner = props.guild.owner_id === myId();
    list.push({ text: owner ? guildMenu.delete : guildMenu.leave, icon: owner ? "trash" : "logout", bad: true, apart: true, run: leave });
    return list;
  };
  return <Menu label={props.guild.name} at={props.at} items={items()} onClose={props.onClose} />;
}

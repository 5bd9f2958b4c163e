// The menu of the community on screen.
import type { JSX } from "solid-js";
import { changeNotifications } from "../../actions/users/social.ts";
import type { Guild } from "../../core/api/types.ts";
import { guildMenu } from "../../i18n/guildMenu.ts";
import { shell } from "../../i18n/shell.ts";
import { mayIn } from "../../store/guilds/channels.ts";
import { notifications } from "../../store/notifications/notify.ts";
import { myId } from "../../store/users/session.ts";
import { Menu, type MenuItem, type Spot } from "../../ui/Menu.tsx";
import { attempt } from "../../ui/toast.tsx";
import { openDialog } from "../shell/dialogs.ts";
import { copyIdItem } from "../shell/copyId.ts";
import { inviteItems, settingsItems } from "./guildItems.ts";
import { muteItem } from "../notifications/muting.ts";
import { readGuilds } from "../notifications/reading.ts";

export default function GuildMenu(props: { guild: Guild; at: Spot; onClose: () => void }): JSX.Element {
  const id = () => props.guild.id;
  const leave = () => void attempt(async () => (await import("../shell/questions.ts")).askToLeaveGuild(props.guild));
  const items = (): MenuItem[] => {
    const list = inviteItems(id());
    list.push(...readGuilds([id()]), muteItem(props.at, id()));
    list.push({ text: shell.notifications, icon: "bell", run: () => openDialog({ kind: "notify", guildId: id() }) });
    const hidden = notifications[id()]?.hide_muted_channels ?? false;
    list.push({ text: guildMenu.hideMuted, icon: "bellOff", toggle: true, checked: hidden, run: () => void attempt(() => changeNotifications(id(), { hide_muted_channels: !hidden })) });
    const has = (feature: RegExp) => props.guild.features?.some((one) => feature.test(one));
    if (has(/WELCOME|GUIDE/)) list.push({ text: guildMenu.welcome, icon: "compass", run: () => openDialog({ kind: "welcome", guildId: id(), step: "guide" }) });
    if (has(/ONBOARDING/)) list.push({ text: guildMenu.roles, icon: "shield", run: () => openDialog({ kind: "welcome", guildId: id(), step: "roles" }) });
    if (has(/^IMPORTED$/)) list.push({ text: guildMenu.claim, icon: "archive", run: () => openDialog({ kind: "claim", guildId: id() }) });
    if (mayIn(id(), "CHANGE_NICKNAME")) list.push({ text: guildMenu.nickname, icon: "pencil", run: () => openDialog({ kind: "moderate", guildId: id(), userId: myId(), what: "rename" }) });
    if (mayIn(id(), "MANAGE_CHANNELS")) list.push({ text: shell.channels.add, icon: "plus", apart: true, run: () => openDialog({ kind: "channel", guildId: id() }) });
    if (mayIn(id(), "MANAGE_CHANNELS")) list.push({ text: guildMenu.createCategory, icon: "folder", run: () => openDialog({ kind: "channel", guildId: id(), isCategory: true }) });
    if (mayIn(id(), "CREATE_EVENTS") || mayIn(id(), "MANAGE_EVENTS")) {
      list.push({ text: guildMenu.createEvent, icon: "calendar", run: () => openDialog({ kind: "events", guildId: id(), create: true }) });
    }
    const settings = settingsItems(id());
    if (settings.length) {
      list.push(...settings);
      list.push({ text: guildMenu.viewAs, icon: "eye", run: () => openDialog({ kind: "viewAs", guildId: id() }) });
    }
    const owner = props.guild.owner_id === myId();
    list.push({ text: owner ? guildMenu.delete : guildMenu.leave, icon: owner ? "trash" : "logout", bad: true, apart: true, run: leave });
    return [...list, copyIdItem("guild", id())];
  };
  return <Menu label={props.guild.name} at={props.at} items={items()} onClose={props.onClose} />;
}

// The menu of the community on screen.
import type { JSX } from "solid-js";
import { changeNotifications } from "../../actions/notifications/guildSettings.ts";
import type { Guild, Id } from "../../core/api/types.ts";
import { guildMenu } from "../../i18n/guildMenu.ts";
import { shell } from "../../i18n/shell.ts";
import { mayIn } from "../../store/guilds/channels.ts";
import { notifications } from "../../store/notifications/notify.ts";
import { contactChannel } from "../../store/threads/contact.ts";
import { myId } from "../../store/users/session.ts";
import { Menu, type MenuItem, type Spot } from "../../ui/Menu.tsx";
import { attempt } from "../../ui/toast.tsx";
import { openDialog } from "../shell/dialogs.ts";
import { joinSections } from "../shell/sections.ts";
import { copyIdItem } from "../shell/copyId.ts";
import { inviteItems, settingsItems } from "./guildItems.ts";
import { muteItem } from "../notifications/muting.ts";
import { readGuilds } from "../notifications/reading.ts";

export function personalItems(guild: Guild): MenuItem[] {
  const personal: MenuItem[] = [];
  const has = (feature: RegExp) => guild.features?.some((one) => feature.test(one));
  if (has(/WELCOME|GUIDE/)) personal.push({ text: guildMenu.welcome, fold: "phone", icon: "compass", run: () => openDialog({ kind: "welcome", guildId: guild.id, step: "guide" }) });
  if (has(/ONBOARDING/)) personal.push({ text: guildMenu.roles, icon: "role", run: () => openDialog({ kind: "welcome", guildId: guild.id, step: "roles" }) });
  if (has(/^IMPORTED$/)) personal.push({ text: guildMenu.claim, fold: "phone", icon: "archive", run: () => openDialog({ kind: "claim", guildId: guild.id }) });
  if (mayIn(guild.id, "CHANGE_NICKNAME")) personal.push({ text: guildMenu.nickname, icon: "pencil", run: () => openDialog({ kind: "moderate", guildId: guild.id, userId: myId(), what: "rename" }) });
  const channelId = contactChannel(guild)?.id;
  if (channelId) personal.push({ text: guildMenu.contact, icon: "shield", run: () => openDialog({ kind: "contact", guildId: guild.id, channelId }) });
  return personal;
}

export function managingItems(id: Id): MenuItem[] {
  const managing: MenuItem[] = [];
  if (mayIn(id, "MANAGE_CHANNELS")) managing.push({ text: shell.channels.add, icon: "plus", run: () => openDialog({ kind: "channel", guildId: id }) });
  if (mayIn(id, "MANAGE_CHANNELS")) managing.push({ text: guildMenu.createCategory, fold: "phone", icon: "folder", run: () => openDialog({ kind: "channel", guildId: id, isCategory: true }) });
  if (mayIn(id, "CREATE_EVENTS") || mayIn(id, "MANAGE_EVENTS")) {
    managing.push({ text: guildMenu.createEvent, fold: "phone", icon: "calendar", run: () => openDialog({ kind: "events", guildId: id, create: true }) });
  }
  const settings = settingsItems(id);
  if (settings.length) {
    managing.push(...settings);
    managing.push({ text: guildMenu.viewAs, fold: "phone", icon: "eye", run: () => openDialog({ kind: "viewAs", guildId: id }) });
  }
  return managing;
}

export default function GuildMenu(props: { guild: Guild; at: Spot; onClose: () => void }): JSX.Element {
  const id = () => props.guild.id;
  const leave = () => {
    const { guild } = props;
    void attempt(async () => (await import("../shell/questions.ts")).askToLeaveGuild(guild));
  };
  const items = (): MenuItem[] => {
    const list = inviteItems(id());
    list.push(...readGuilds([id()]), muteItem(props.at, id()));
    list.push({ text: shell.notifications, icon: "bell", run: () => openDialog({ kind: "notify", guildId: id() }) });
    const hidden = notifications[id()]?.hide_muted_channels ?? false;
    list.push({ text: guildMenu.hideMuted, fold: "phone", icon: "bellOff", toggle: true, checked: hidden, run: () => void attempt(() => changeNotifications(id(), { hide_muted_channels: !hidden })) });
    const owner = props.guild.owner_id === myId();
    return joinSections(
      list,
      personalItems(props.guild),
      managingItems(id()),
      [{ text: owner ? guildMenu.delete : guildMenu.leave, icon: owner ? "trash" : "logout", bad: true, fold: owner ? "phone" : undefined, run: leave }],
      [copyIdItem("guild", id())],
    );
  };
  return <Menu label={props.guild.name} at={props.at} items={items()} onClose={props.onClose} />;
}

// The name of the community on screen, with its menu.
import { createSignal, type JSX, Show } from "solid-js";
import type { Permission } from "../core/permissions.ts";
import type { Guild } from "../core/types.ts";
import { shell } from "../i18n/shell.ts";
import { channelTree, isVoice, may, mayIn } from "../store/channels.ts";
import { myId } from "../store/session.ts";
import { Icon } from "../ui/Icon.tsx";
import { below, Menu, type MenuItem, type Spot } from "../ui/Menu.tsx";
import { navigate } from "../ui/router.ts";
import { attempt } from "../ui/toast.tsx";
import { openDialog } from "./dialogs.ts";
import { muteItem } from "./muting.ts";
import { readGuilds } from "./reading.ts";
import styles from "./GuildHead.module.css";

/** Each of these permissions gives access to a part of the settings. */
const SETTINGS: Permission[] = ["MANAGE_GUILD", "MANAGE_ROLES", "MANAGE_WEBHOOKS", "KICK_MEMBERS", "BAN_MEMBERS", "MODERATE_MEMBERS", "MANAGE_MESSAGES", "VIEW_AUDIT_LOG", "CREATE_GUILD_EXPRESSIONS", "MANAGE_GUILD_EXPRESSIONS"];

export function GuildHead(props: { guild: Guild }): JSX.Element {
  const [menu, setMenu] = createSignal<Spot | null>(null);
  const id = () => props.guild.id;
  /** The channel that new members see first. */
  const door = () => {
    const all = channelTree(id()).flatMap((branch) => branch.channels).filter((one) => may(one, "CREATE_INSTANT_INVITE"));
    return all.find((one) => !isVoice(one)) ?? all[0];
  };
  const leave = () => void attempt(async () => (await import("./questions.ts")).askToLeaveGuild(props.guild));
  const items = (): MenuItem[] => {
    const list: MenuItem[] = [];
    const entrance = door();
    if (entrance) list.push({ text: shell.channels.invite, icon: "mail", run: () => openDialog({ kind: "invite", channelId: entrance.id }) });
    list.push(...readGuilds([id()]), muteItem(menu() as Spot, id()));
    list.push({ text: shell.notifications, icon: "bell", run: () => openDialog({ kind: "notify", guildId: id() }) });
    const has = (feature: RegExp) => props.guild.features?.some((one) => feature.test(one));
    if (has(/WELCOME|GUIDE/)) list.push({ text: shell.community.welcome, icon: "compass", run: () => openDialog({ kind: "welcome", guildId: id(), step: "guide" }) });
    if (has(/ONBOARDING/)) list.push({ text: shell.community.roles, icon: "shield", run: () => openDialog({ kind: "welcome", guildId: id(), step: "roles" }) });
    if (mayIn(id(), "CHANGE_NICKNAME")) list.push({ text: shell.community.nickname, icon: "pencil", run: () => openDialog({ kind: "moderate", guildId: id(), userId: myId(), what: "rename" }) });
    if (mayIn(id(), "MANAGE_CHANNELS")) list.push({ text: shell.channels.add, icon: "plus", apart: true, run: () => openDialog({ kind: "channel", guildId: id() }) });
    if (mayIn(id(), "CREATE_EVENTS") || mayIn(id(), "MANAGE_EVENTS")) {
      list.push({ text: shell.community.createEvent, icon: "calendar", run: () => openDialog({ kind: "events", guildId: id(), create: true }) });
    }
    if (SETTINGS.some((one) => mayIn(id(), one))) {
      list.push({ text: shell.community.settings, icon: "gear", run: () => navigate(`/settings/guild/${id()}`) });
      list.push({ text: shell.community.viewAs, icon: "eye", run: () => openDialog({ kind: "viewAs", guildId: id() }) });
    }
    const owner = props.guild.owner_id === myId();
    list.push({ text: owner ? shell.community.delete : shell.community.leave, icon: owner ? "trash" : "logout", bad: true, apart: true, run: leave });
    return list;
  };
  return (
    <header class={styles.head}>
      <button type="button" aria-haspopup="menu" aria-expanded={menu() !== null} onClick={(event) => setMenu(below(event.currentTarget))}>
        <span class="cut grow">{props.guild.name}</span>
        <Icon name="chevron" size={18} />
      </button>
      <Show when={menu()}>{(at) => <Menu label={props.guild.name} at={at()} items={items()} onClose={() => setMenu(null)} />}</Show>
    </header>
  );
}

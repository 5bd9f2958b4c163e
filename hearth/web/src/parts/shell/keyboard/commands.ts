// The pages and actions that the search box offers. They come from the shortcuts, menus and settings that declare them.
import type { Guild, Id } from "../../../core/api/types.ts";
import type { GlobalCommand } from "../../../core/shell/keys.ts";
import { catchUp } from "../../../i18n/catchUp.ts";
import { consoleFrame } from "../../../i18n/console.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { friends } from "../../../i18n/friends.ts";
import { guildMenu } from "../../../i18n/guildMenu.ts";
import { keys } from "../../../i18n/keys.ts";
import { later } from "../../../i18n/later.ts";
import { scheduled } from "../../../i18n/scheduled.ts";
import { settings } from "../../../i18n/settings.ts";
import { shell } from "../../../i18n/shell.ts";
import { switcher } from "../../../i18n/switcher.ts";
import { plannedIn } from "../../../store/community/planned.ts";
import { setCatchingUp } from "../../../store/notifications/catchUp.ts";
import { place } from "../../../store/shell/place.ts";
import { channels, mayIn, signedName } from "../../../store/guilds/channels.ts";
import { guildList, guilds } from "../../../store/guilds/guilds.ts";
import { isForum } from "../../../core/threads/threads.ts";
import { channelsWithNews } from "../../../store/notifications/unreadList.ts";
import { session } from "../../../store/users/session.ts";
import type { IconName } from "../../../ui/Icon.tsx";
import type { MenuItem } from "../../../ui/Menu.tsx";
import { touch } from "../../../ui/media.ts";
import { navigate } from "../../../ui/router.ts";
import { inviteItems, settingsItems } from "../../guilds/guildItems.ts";
import { managingItems, personalItems } from "../../guilds/GuildMenu.tsx";
import { markAllAsRead } from "../../notifications/reading.ts";
import { askToLogOut } from "../../users/askToLogOut.ts";
import { accountItems, customStatusItem, statusItems } from "../../users/SelfBar.tsx";
import { openDialog } from "../dialogs.ts";
import { headerCommands } from "../headerCommands.ts";
import { splitList } from "../settingsIndex.ts";
import { settingsSections } from "../settingsPages.ts";
import { openFriends, openInbox } from "../tabbedPages.ts";
import { keysFor } from "./keyWords.ts";
import { inMainWindow, lastPath, openPath } from "./navigation.ts";
import { isAvailable, runShortcut } from "./shortcuts.ts";

export interface Command {
  id: string;
  name: string;
  /** Other names that find it. */
  aliases: string[];
  /** Where it leads, or its shortcut. */
  note: string;
  icon: IconName;
  /** Whether it acts without a further step, so that the user must select it. */
  isImmediate?: boolean;
  /** Whether it matches the query too loosely to be preselected. */
  isVague?: boolean;
  /** Whether it was found by a text on its page. */
  isLabel?: boolean;
  /** The page of the settings index that it opens. */
  page?: string;
  /** A message's text in pieces, for a second line. */
  excerpt?: [piece: string, isMatch: boolean][];
  run: () => void;
}

/** Null leaves out the shortcuts that only move the focus or the selection, and those of the search itself. */
const SHORTCUTS: Record<GlobalCommand, Pick<Command, "icon" | "isImmediate"> | null> = {
  settings: { icon: "gear" },
  inbox: { icon: "at" },
  pins: { icon: "pin" },
  members: { icon: "people" },
  list: { icon: "keyboard" },
  showCall: { icon: "volume" },
  soundboard: { icon: "note" },
  read: { icon: "check", isImmediate: true },
  readAll: { icon: "check", isImmediate: true },
  mute: { icon: "micOff", isImmediate: true },
  deafen: { icon: "earsOff", isImmediate: true },
  answer: { icon: "phone", isImmediate: true },
  call: { icon: "phone", isImmediate: true },
  go: null,
  search: null,
  previous: null,
  next: null,
  previousUnread: null,
  nextUnread: null,
  previousMention: null,
  nextMention: null,
  previousCommunity: null,
  nextCommunity: null,
  toggleDms: null,
  region: null,
  regionBack: null,
};

const OTHERWISE_OFFERED = new Set<IconName>(["at", "pin", "people", "phone", "hash", "user"]);

function shortcutCommands(): Command[] {
  return (Object.keys(SHORTCUTS) as GlobalCommand[]).flatMap((id) => {
    const offer = SHORTCUTS[id];
    if (!offer || !isAvailable(id)) return [];
    const note = touch() ? "" : keysFor(id);
    return { ...offer, id, name: keys.names[id], aliases: [], note, run: () => void runShortcut(id) };
  });
}

function ofMenuItem({ text, icon = "bolt", run }: MenuItem, note = ""): Command {
  return { id: `menu ${text} ${note}`, name: text, aliases: [], note, icon, run: () => run?.(new MouseEvent("click")) };
}

/** `inviteItems` reads all channels, which is too slow to repeat for each community. */
function lazyInviteItems(guildId: Id): MenuItem[] {
  if (!mayIn(guildId, "CREATE_INSTANT_INVITE")) return [];
  return [{ text: shell.channels.invite, icon: "mail", run: (event) => inviteItems(guildId)[0]?.run?.(event) }];
}

function communityCommands(guild: Guild): Command[] {
  const invites = guild.id === place().guild ? inviteItems(guild.id) : lazyInviteItems(guild.id);
  const events: MenuItem = {
    text: guildMenu.events,
    icon: "calendar",
    run: () => openDialog({ kind: "events", guildId: guild.id }),
  };
  const planned = plannedIn(guild.id).length ? [events] : [];
  return [...invites, ...planned, ...personalItems(guild), ...managingItems(guild.id)].map((item) =>
    ofMenuItem(item, guild.name),
  );
}

function generalItems(): MenuItem[] {
  return [
    { text: shell.friends, icon: "people", run: () => openPath("/channels/@me") },
    { text: shell.discover, icon: "compass", run: () => openPath("/discover") },
    { text: shell.direct.add, icon: "plus", run: () => openDialog({ kind: "dm" }) },
    { text: shell.rail.add, icon: "plus", run: () => openDialog({ kind: "add" }) },
    ...accountItems().filter(({ text, hidden }) => !hidden && text !== shell.settings),
  ];
}

function catchUpNow(): void {
  if (!inMainWindow()) openPath(lastPath());
  setCatchingUp(true);
}

/** Return the lists that are a tab or a dialog of another page. */
function listPages(): Command[] {
  const { inbox } = later;
  const { aliases } = switcher;
  const page = (item: MenuItem, words: string, note = "") => ({ ...ofMenuItem(item, note), aliases: splitList(words) });
  const pages = [
    page({ text: inbox.saved, icon: "bookmark", run: () => openInbox("saved") }, aliases.saved, inbox.title),
    page({ text: inbox.mentions, icon: "at", run: () => openInbox("mentions") }, aliases.mentions, inbox.title),
    page({ text: inbox.unread, icon: "chat", run: () => openInbox("unread") }, aliases.unread, inbox.title),
    page({ text: scheduled.title, icon: "clock", run: () => openDialog({ kind: "scheduled" }) }, aliases.scheduled),
    page({ text: friends.add, icon: "userAdd", run: () => openFriends("all") }, "", shell.friends),
    page({ text: friends.waiting, icon: "userCheck", run: () => openFriends("waiting") }, aliases.pending, shell.friends),
    page({ text: friends.blocked, icon: "ban", run: () => openFriends("blocked") }, aliases.blocked, shell.friends),
    page({ text: dialogs.add.requests, icon: "clock", run: () => openDialog({ kind: "requests" }) }, ""),
  ];
  if (channelsWithNews().some((one) => !isForum(one)))
    pages.push(page({ text: catchUp.title, icon: "bolt", run: catchUpNow }, ""));
  return pages;
}

function markAllCommand(): Command {
  const item: MenuItem = { text: later.inbox.readAll, icon: "checkAll", run: markAllAsRead };
  return { ...ofMenuItem(item), isImmediate: true };
}

/** "log" and a hasty Enter must not end the session. */
function logOutCommand(): Command {
  const item: MenuItem = { text: settings.logOut, icon: "logout", run: askToLogOut };
  return { ...ofMenuItem(item), aliases: splitList(switcher.aliases.logOut), isImmediate: true };
}

function statusCommands(): Command[] {
  return statusItems().map((item) => ({ ...ofMenuItem(item), isImmediate: item.text !== customStatusItem().text }));
}

/** Return the header's commands, except those that a shortcut offers, and those that need their button. */
function conversationCommands(): Command[] {
  const channel = inMainWindow() ? channels[place().channel ?? ""] : undefined;
  if (!channel) return [];
  return headerCommands(channel)
    .filter(({ icon }) => !OTHERWISE_OFFERED.has(icon))
    .map(({ text, icon, run }) => ({
      ...ofMenuItem({ text, icon, run: () => run(document.body) }, signedName(channel)),
      isImmediate: icon === "camera",
    }));
}

function consoleCommands(): Command[] {
  if (!session.me?.operator) return [];
  return Object.entries(consoleFrame.names).map(([tab, name]) => ({
    id: `/console/${tab}`,
    name,
    aliases: [],
    note: shell.console,
    icon: "shield",
    page: `console/${tab}`,
    run: () => navigate(`/console/${tab}`),
  }));
}

/** Return the pages of a community's settings, or without one, of the user's. A tab is also found by its page's name. */
function settingsCommands(guild?: Guild): Command[] {
  if (guild && !settingsItems(guild.id).length) return [];
  return settingsSections(guild?.id).map(({ name, icon, tab, path, page }) => ({
    id: path,
    name,
    aliases: page ? [page] : [],
    note: guild ? `${settings.title} · ${guild.name}` : settings.title,
    icon,
    page: `${guild ? "guild" : "user"}/${tab}`,
    run: () => navigate(path),
  }));
}

/** Return what the user may open or do now. Among equal matches, the first one wins. */
export function listCommands(): Command[] {
  const guild = guilds[place().guild ?? ""];
  return [
    ...shortcutCommands(),
    ...generalItems().map((item) => ofMenuItem(item)),
    ...listPages(),
    logOutCommand(),
    markAllCommand(),
    ...statusCommands(),
    ...conversationCommands(),
    ...settingsCommands(),
    ...(guild ? [...communityCommands(guild), ...settingsCommands(guild)] : []),
    ...guildList().flatMap((other) => (other.id === guild?.id ? [] : [...communityCommands(other), ...settingsCommands(other)])),
    ...consoleCommands(),
  ];
}

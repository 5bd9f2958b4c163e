// Runs the keyboard shortcuts, on every screen.
import { onCleanup } from "solid-js";
import { markChannelAsRead, markGuildAsRead } from "../../notifications/reading.ts";
import { call, decline } from "../../../actions/voice/voice.ts";
import { ChannelType } from "../../../core/api/types.ts";
import { parsePlace } from "../../../core/guilds/channels/route.ts";
import { type Command, commandOf, FIXED, type GlobalCommand, pressed } from "../../../core/shell/keys.ts";
import { isForum } from "../../../core/threads/threads.ts";
import { claimToggle } from "../../../core/voice/remotes/duplicates.ts";
import { channels, isPrivate, may } from "../../../store/guilds/channels.ts";
import { chosenKeys } from "../../../store/shell/keys.ts";
import { pane, panel, place, setPane, setPanel } from "../../../store/shell/place.ts";
import { callChannelId, calls, own, ringing } from "../../../store/voice/voice.ts";
import { touch } from "../../../ui/media.ts";
import { OPEN } from "../../../ui/open.ts";
import { navigate, path } from "../../../ui/router.ts";
import { attempt } from "../../../ui/toast.tsx";
import { focusComposer, isPanelActive } from "../../messages/composer/active.ts";
import { searchMessages } from "../../messages/search/EarlySearch.tsx";
import { timelines } from "../../messages/timeline/controls.ts";
import { toggleDeafen, toggleMute } from "../../voice/audioControls.ts";
import { answerCall, showCall } from "../../voice/showCall.ts";
import { closeDialog, dialog, openDialog } from "../dialogs.ts";
import { toggleMembers } from "../headerCommands.ts";
import { isAtHome } from "../pages.ts";
import { FIELDS, focusConversation, focusNextRegion, printableTalkKeys } from "./focus.ts";
import {
  adjacentChannel,
  adjacentCommunity,
  type ChannelFilter,
  inMainWindow,
  lastDmOrCommunity,
  lastPath,
  openPath,
  returnToMainWindow,
} from "./navigation.ts";
import { setSwitching, switching } from "./switcher.ts";

/** Returns false if it doesn't apply, which leaves the keys to the browser. */
type Handler = () => boolean | void;

/** These also work over a dialog. Any other command could discard what was typed there. */
const OVER_DIALOGS = new Set<Command>(["go", "list", "mute", "deafen", "answer"]);
/** These share their keys with the editor, and take them in an empty message box. */
const BEFORE_EDITOR = new Set<Command>(["inbox", "members", "answer"]);

const origin = () => (inMainWindow() ? place() : parsePlace(lastPath(), () => true));
/** The home screen doesn't say which conversation lies below it, so no command may act on that. */
const openChannel = () => (inMainWindow() && !isAtHome() ? channels[place().channel ?? ""] : undefined);
const activeChannelId = () => (isPanelActive() ? place().thread : place().channel) ?? "";
const isModalOpen = () => document.querySelector("dialog:modal, dialog[open][aria-modal]") !== null;
const focusedField = () => document.activeElement?.closest<HTMLInputElement>(FIELDS);
const regions = () => (inMainWindow() ? "[data-region]" : "[data-region], nav, main");

function move(to: string | undefined): boolean {
  // In forms, Alt and an arrow key open a list or move the caret.
  if (!inMainWindow() && focusedField()) return false;
  if (to) openPath(to);
  return true;
}

const stepChannel = (step: 1 | -1, filter: ChannelFilter) => () => move(adjacentChannel(origin(), step, filter));

function togglePanel(name: ReturnType<typeof panel>): void {
  setPanel(panel() === name ? "none" : name);
  if (document.activeElement === document.body && !touch()) focusConversation();
}

function markRead(): void {
  markChannelAsRead(activeChannelId());
  void timelines.get(activeChannelId())?.jumpToPresent();
  if (!touch() && !printableTalkKeys().length) focusComposer();
}

const callChannel = () => channels[own.channelId ?? ""];

/** When a command applies. Otherwise its keys are left to the browser, and the search box doesn't offer it. */
const CONDITIONS: Partial<Record<Command, () => unknown>> = {
  pins: () => openChannel() && !isForum(openChannel()),
  members: () => openChannel() && openChannel()?.type !== ChannelType.DM,
  read: openChannel,
  readAll: openChannel,
  answer: () => channels[ringing()[0] ?? ""],
  call() {
    const channel = openChannel();
    return channel && isPrivate(channel) && may(channel, "CONNECT") && callChannelId() !== channel.id;
  },
  showCall: callChannel,
  soundboard() {
    const channel = callChannel();
    return channel?.type === ChannelType.VOICE && may(channel, "SPEAK") && may(channel, "USE_SOUNDBOARD");
  },
};

export function isAvailable(command: Command): boolean {
  const condition = CONDITIONS[command];
  return !condition || Boolean(condition());
}

const GLOBAL_HANDLERS: Record<GlobalCommand, Handler> = {
  go() {
    if (dialog()?.kind === "keys") closeDialog();
    setSwitching(!switching() && !isModalOpen());
  },
  list() {
    if (dialog()?.kind === "keys") closeDialog();
    else if (!isModalOpen()) openDialog({ kind: "keys" });
  },
  settings: () => navigate("/settings"),
  search() {
    // Pages without a search button, such as Settings, leave the key to the browser.
    if (!openChannel() && !document.querySelector("[data-find]")) return false;
    searchMessages();
    return true;
  },
  previous: stepChannel(-1, "listed"),
  next: stepChannel(1, "listed"),
  previousUnread: stepChannel(-1, "unread"),
  nextUnread: stepChannel(1, "unread"),
  previousMention: stepChannel(-1, "mentioned"),
  nextMention: stepChannel(1, "mentioned"),
  previousCommunity: () => move(adjacentCommunity(origin(), -1)),
  nextCommunity: () => move(adjacentCommunity(origin(), 1)),
  toggleDms: () => move(lastDmOrCommunity(origin())),
  pins: () => togglePanel("pins"),
  members: () => toggleMembers(),
  inbox() {
    if (inMainWindow()) togglePanel("inbox");
    else if (move(lastPath())) setPanel("inbox");
  },
  read: markRead,
  readAll() {
    const guildId = openChannel()?.guild_id;
    return guildId ? markGuildAsRead(guildId) : markRead();
  },
  mute() {
    if (claimToggle("mute", "shortcut")) toggleMute();
  },
  deafen() {
    if (claimToggle("deafen", "shortcut")) toggleDeafen();
  },
  answer() {
    const channel = channels[ringing()[0] ?? ""];
    return channel !== undefined && answerCall(channel);
  },
  call() {
    const channel = openChannel();
    if (channel) void attempt(() => call(channel, !calls[channel.id]));
  },
  showCall() {
    const channel = callChannel();
    return channel !== undefined && showCall(channel);
  },
  soundboard() {
    const channel = callChannel();
    if (channel && !inMainWindow()) showCall(channel);
    return openDialog({ kind: "soundboard" });
  },
  region: () => focusNextRegion(regions(), 1),
  regionBack: () => focusNextRegion(regions(), -1),
};
const HANDLERS: Partial<Record<Command, Handler>> = GLOBAL_HANDLERS;

/** Run a command, and return whether it applied. */
export const runShortcut = (command: Command): boolean => isAvailable(command) && HANDLERS[command]?.() !== false;

function run(command: Command | undefined): boolean {
  // In a field with text, these keys send it.
  if (command === "answer" && focusedField()?.value) return false;
  return command !== undefined && (OVER_DIALOGS.has(command) || !isModalOpen()) && runShortcut(command);
}

/** Dismiss the topmost thing, and return whether there was one. */
function dismiss(): boolean {
  const [incoming] = ringing();
  if (path().startsWith("/console") && !focusedField()) returnToMainWindow();
  else if (!inMainWindow()) return false;
  else if (panel() !== "none") togglePanel("none");
  else if (pane() !== "none") setPane("none");
  else if (incoming) void attempt(() => decline(incoming));
  else return false;
  return true;
}

/** Page through the active conversation, unless the focus is in something that scrolls by itself. */
function scrollTimeline(keys: string): boolean {
  const timeline = timelines.get(activeChannelId());
  if (!timeline || !keys.includes("page") || document.activeElement?.closest("aside:not([data-thread])")) return false;
  const field = focusedField();
  if (field && (!field.matches("[data-composer]") || field.scrollHeight > field.clientHeight + 1)) return false;
  if (keys === FIXED.firstUnread) void timeline.jumpToUnread();
  else if (keys === "pageup" || keys === "pagedown") timeline.scrollPage(keys === "pageup" ? -1 : 1);
  else return false;
  return true;
}

/** Listen for shortcuts while the calling component lives. */
export function useShortcuts(): void {
  // Other handlers run in between. An Escape that closed a menu or the settings has done its job.
  let before = { path: "", covered: false };
  const onCapture = (event: KeyboardEvent) => {
    before = { path: path(), covered: /^(Escape|Page)/.test(event.key) && document.querySelector(OPEN) !== null };
    const field = focusedField();
    const command = commandOf(event, "everywhere", chosenKeys());
    const beatsEditor =
      command && BEFORE_EDITOR.has(command) && field?.matches("[data-composer]") && !field.value && !event.repeat;
    // Lists would take these for plain arrow keys.
    const beatsLists = /alt .*arrow/.test(pressed(event)) && inMainWindow();
    if (!(beatsEditor || beatsLists) || !run(command)) return;
    event.preventDefault();
    event.stopPropagation();
  };
  const onBubble = (event: KeyboardEvent) => {
    if (event.defaultPrevented || before.covered || before.path !== path()) return;
    const keys = pressed(event);
    const command = commandOf(event, "everywhere", chosenKeys());
    // A held key keeps stepping, but must not flip the microphone back on.
    const isRepeat = event.repeat && command && !/^(previous|next|region)/.test(command);
    if (isRepeat || (keys === "escape" && dismiss()) || run(command) || scrollTimeline(keys)) event.preventDefault();
  };
  const listeners = new AbortController();
  addEventListener("keydown", onCapture, { capture: true, signal: listeners.signal });
  addEventListener("keydown", onBubble, { signal: listeners.signal });
  onCleanup(() => listeners.abort());
}

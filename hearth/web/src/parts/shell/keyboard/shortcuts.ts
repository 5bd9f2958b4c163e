// Keyboard shortcuts that work everywhere in the main window.
import { onCleanup, onMount } from "solid-js";
import { read, readGuild } from "../../../actions/messages/messages.ts";
import { setDeafened, setMuted } from "../../../actions/voice/voice.ts";
import { type Command, commandOf } from "../../../core/shell/keys.ts";
import type { Channel, Id } from "../../../core/api/types.ts";
import { claimToggle } from "../../../core/voice/remotes/duplicates.ts";
import { channelTree, isVoice, privateList } from "../../../store/guilds/channels.ts";
import { chosenKeys } from "../../../store/shell/keys.ts";
import { pane, panel, place, setPane, setPanel } from "../../../store/shell/place.ts";
import { isUnread } from "../../../store/notifications/reads.ts";
import { railOrder } from "../../../store/users/settings.ts";
import { deafened, muted } from "../../../store/voice/voiceDevice.ts";
import { OPEN } from "../../../ui/open.ts";
import { navigate } from "../../../ui/router.ts";
import { attempt } from "../../../ui/toast.tsx";
import { isPanelActive } from "../../messages/composer/active.ts";
import { openDialog } from "../dialogs.ts";
import { guildPath } from "../../guilds/Rail.tsx";
import { setSwitching, switching } from "./switcher.ts";

/** F6 puts the focus on the first of these that a region has. */
const ENTRANCES = ["[data-entrance]", '[aria-current="page"]', "[data-composer]", '[role="combobox"]', 'article[tabindex="0"]', "a[href]", "button:enabled", '[tabindex="0"]'];
const entrance = (region: HTMLElement) => ENTRANCES.map((one) => region.querySelector<HTMLElement>(one)).find((one) => one);

/** Go to the next or previous channel in the list. */
function step(guildId: Id | null, by: 1 | -1, unreadOnly: boolean): void {
  const list = guildId
    ? channelTree(guildId).flatMap((branch) => branch.channels).filter((one) => !isVoice(one))
    : privateList();
  const at = list.findIndex((one) => one.id === place().channel);
  for (let i = 1; i <= list.length; i += 1) {
    const next = list[(((at + by * i) % list.length) + list.length) % list.length];
    if (next && (!unreadOnly || isUnread(next))) return navigate(`/channels/${next.guild_id ?? "@me"}/${next.id}`);
  }
}

/** Put the focus into the next region of the window. Regions without anything to focus are skipped. */
function nextRegion(back: boolean): void {
  const all = [...document.querySelectorAll<HTMLElement>("[data-region]")].filter((one) => one.offsetParent !== null);
  if (back) all.reverse();
  const next = all.findIndex((one) => one === document.activeElement?.closest("[data-region]")) + 1;
  [...all.slice(next), ...all.slice(0, next)].map(entrance).find((one) => one)?.focus();
}

/** Go to the next or previous community in the rail. */
function stepCommunity(guildId: Id | null, by: 1 | -1): void {
  const all = [null, ...railOrder().flatMap((one) => one.guild_ids)];
  const next = all[(all.indexOf(guildId) + by + all.length) % all.length];
  navigate(next ? guildPath(next) : "/channels/@me");
}

/** Listen for shortcuts while the calling component is on screen. */
export function useShortcuts(guildId: () => Id | null, channel: () => Channel | undefined): void {
  const commands: { [name in Command]?: () => void } = {
    go: () => setSwitching(!switching()),
    list: () => openDialog({ kind: "keys" }),
    mute: () => claimToggle("mute", "shortcut") && setMuted(!(muted() || deafened())),
    deafen: () => claimToggle("deafen", "shortcut") && setDeafened(!deafened()),
    search: () => {
      setPanel("search");
      document.querySelector<HTMLElement>("[data-search] input")?.focus();
    },
    previous: () => step(guildId(), -1, false),
    next: () => step(guildId(), 1, false),
    previousUnread: () => step(guildId(), -1, true),
    nextUnread: () => step(guildId(), 1, true),
    previousCommunity: () => stepCommunity(guildId(), -1),
    nextCommunity: () => stepCommunity(guildId(), 1),
    read: () => channel() && void read((isPanelActive() ? place().thread : channel()?.id) as string),
    readAll: () => void (guildId() ? attempt(() => readGuild(guildId() as string)) : commands.read?.()),
    region: () => nextRegion(false),
    regionBack: () => nextRegion(true),
  };
  const keys = (event: KeyboardEvent) => {
    const open = document.querySelector(OPEN);
    const command = commandOf(event, "everywhere", chosenKeys());
    if (event.key === "Escape" && !open && (pane() !== "none" || panel() !== "none")) {
      if (pane() !== "none") setPane("none");
      else setPanel("none");
    } else if (!command || (command === "search" && (!channel() || open))) return;
    // Escape closes what is open, and only then marks as read.
    else if (open && (command === "read" || command === "readAll")) return;
    else commands[command]?.();
    event.preventDefault();
  };
  onMount(() => {
    addEventListener("keydown", keys);
    onCleanup(() => removeEventListener("keydown", keys));
  });
}

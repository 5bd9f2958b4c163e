// Opens the user menu on every element with `data-user`: by right click, long press or the menu key.
// The menu applies to the guild in the nearest `data-guild` ("@me" for none), or else to the guild on screen.
import { createSignal, onCleanup } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { place } from "../../store/shell/place.ts";
import { atPointer, below, type Spot } from "../../ui/Menu.tsx";
import { longPress } from "../../ui/press.ts";

export interface UserTarget {
  id: Id;
  guildId?: Id;
  at: Spot;
}

export const [userMenu, showUserMenu] = createSignal<UserTarget | null>(null);

function userAt({ target }: Event): Omit<UserTarget, "at"> | undefined {
  if (!(target instanceof Element) || target.closest("[role=menu]")) return undefined;
  const id = target.closest<HTMLElement>("[data-user]")?.dataset.user;
  const guildId = target.closest<HTMLElement>("[data-guild]")?.dataset.guild ?? place().guild;
  return id ? { id, guildId: guilds[guildId ?? ""]?.id } : undefined;
}

function open(event: Event, at: Spot): void {
  const user = userAt(event);
  if (!user) return;
  event.preventDefault();
  event.stopPropagation();
  // Android follows a long press with a context menu event.
  if (userMenu()?.id !== user.id) showUserMenu({ ...user, at });
}

/** Browsers snap a touch to the nearest button, such as the author's name above a message's first line. */
let touchMissedUser = false;

function onContextMenu(event: MouseEvent): void {
  if (!touchMissedUser) open(event, atPointer(event.clientX, event.clientY));
}

function onKeyDown(event: KeyboardEvent): void {
  const isMenuKey = event.key === "ContextMenu" || (event.key === "F10" && event.shiftKey);
  if (isMenuKey) open(event, below(event.target as Element));
}

function onPointerDown(event: PointerEvent): void {
  touchMissedUser =
    event.pointerType === "touch" && !document.elementFromPoint(event.clientX, event.clientY)?.closest("[data-user]");
  if (!touchMissedUser && userAt(event)) longPress((x, y) => open(event, atPointer(x, y)))(event);
}

/** Listen in the capture phase, so that a user's menu wins over that of the message or channel around them. */
export function listenForUserMenu(): void {
  const listeners = new AbortController();
  const options = { capture: true, signal: listeners.signal };
  document.addEventListener("contextmenu", onContextMenu, options);
  document.addEventListener("keydown", onKeyDown, options);
  document.addEventListener("pointerdown", onPointerDown, options);
  onCleanup(() => listeners.abort());
}

// The order of communities and folders in the rail, changed by drag and drop, by keyboard and by menu.
import { createSignal } from "solid-js";
import { changeSettings } from "../../actions/users/settings.ts";
import { arranged, type Folder, folderOf, keyOf, put, type Side, stepped } from "../../core/guilds/folders.ts";
import { language } from "../../i18n/index.ts";
import { shell } from "../../i18n/shell.ts";
import { guildList, guilds } from "../../store/guilds/guilds.ts";
import { railOrder } from "../../store/users/settings.ts";
import { unavailableGuilds } from "../../store/voice/voice.ts";
import { attempt } from "../../ui/toast.tsx";

const text = shell.rail;

/** The community or folder that is being dragged. */
const [dragged, setDragged] = createSignal<string | null>(null);
/** The entry below the pointer, and the side where the dragged one would go. */
const [over, setOver] = createSignal<{ key: string; side: Side } | null>(null);
/** The result of the last move, for screen readers. */
const [told, setTold] = createSignal("");
export { dragged, over, told };

/** Return the name of a folder, or the names of its communities. */
export function folderName(folder: Folder): string {
  return folder.name || new Intl.ListFormat(language, { style: "narrow" }).format(folder.guild_ids.map((id) => guilds[id]?.name ?? ""));
}

/** An ID for a new folder, as Discord's clients choose it. */
export const freshId = (): number => 1 + Math.floor(Math.random() * 0xffffffff);

/** Save a change of the order. A community that is unavailable keeps its place. */
export async function arrange(edit: (list: Folder[]) => Folder[], moved?: string): Promise<void> {
  const ids = [...guildList().map((guild) => guild.id), ...unavailableGuilds];
  if (!(await attempt(() => changeSettings((old) => ({ guild_folders: edit(arranged(old.guild_folders, ids)) })))) || !moved) return;
  const next = railOrder();
  const folder = folderOf(next, moved);
  const keys = folder?.guild_ids ?? next.map(keyOf);
  const itself = next.find((one) => one.id !== null && keyOf(one) === moved);
  const place = { name: itself ? folderName(itself) : (guilds[moved]?.name ?? ""), position: keys.indexOf(moved) + 1, count: keys.length };
  setTold(folder ? text.movedInto({ ...place, folder: folderName(folder) }) : text.moved(place));
}

/** Move an entry one step. It keeps the focus. */
export function moveStep(key: string, by: 1 | -1): void {
  if (!stepped(railOrder(), key, by)) return;
  void arrange((list) => stepped(list, key, by) ?? list, key);
  queueMicrotask(() => document.querySelector<HTMLElement>(`[data-rail="${key}"] :is(a, button)`)?.focus());
}

/** Move the focused entry if the key is Ctrl Shift with an arrow. */
export function moveKeys(event: KeyboardEvent, key: string): void {
  const by = event.key === "ArrowDown" ? 1 : event.key === "ArrowUp" ? -1 : 0;
  if (!by || !event.shiftKey || !(event.ctrlKey || event.metaKey)) return;
  event.preventDefault();
  event.stopPropagation();
  moveStep(key, by);
}

function drop(): void {
  setDragged(null);
  setOver(null);
}

/** Return the drag and drop handlers of an entry. `takes` says whether others can be dropped into it. */
export function dragging(key: string, takes: () => boolean) {
  return {
    onDragStart(event: DragEvent) {
      event.stopPropagation();
      event.dataTransfer?.setData("text/plain", "");
      if (event.dataTransfer) event.dataTransfer.effectAllowed = "move";
      setDragged(key);
    },
    onDragOver(event: DragEvent & { currentTarget: HTMLElement }) {
      const one = dragged();
      if (!one || one === key) return;
      event.preventDefault();
      event.stopPropagation();
      // An open folder counts with its button only.
      const box = (event.currentTarget.firstElementChild as Element).getBoundingClientRect();
      const part = (event.clientY - box.top) / box.height;
      const middle = takes() && !one.startsWith("folder-") && part > 0.25 && part < 0.75;
      setOver({ key, side: middle ? "into" : part < 0.5 ? "above" : "below" });
    },
    onDragLeave(event: DragEvent & { currentTarget: HTMLElement }) {
      if (over()?.key === key && !event.currentTarget.contains(event.relatedTarget as Node | null)) setOver(null);
    },
    onDrop(event: DragEvent) {
      const [one, spot] = [dragged(), over()];
      if (!one || !spot) return;
      event.preventDefault();
      event.stopPropagation();
      const id = freshId();
      void arrange((list) => put(list, one, spot.key, spot.side, id), one);
      drop();
    },
    onDragEnd: drop,
  };
}

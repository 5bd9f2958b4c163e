// Moving channels by drag and drop, by keyboard and by menu.
import { createSignal } from "solid-js";
import { moveChannels } from "../../../actions/guilds/channels/channelOrder.ts";
import { moves, type Spot, step } from "../../../core/guilds/channels/order.ts";
import { type Channel, ChannelType, type Id } from "../../../core/api/types.ts";
import { shell } from "../../../i18n/shell.ts";
import { channelName, channels, channelsOf, channelTree, may } from "../../../store/guilds/channels.ts";
import { isFavorite } from "../../../store/users/favorites.ts";
import { attempt } from "../../../ui/toast.tsx";
import { memberDropAction } from "../../voice/memberDrag.ts";

const text = shell.channels;

const all = (guildId: Id) => channelsOf(guildId).filter((one) => one.type < 10 || one.type > 12);

/** The channel that is being dragged. */
const [dragged, setDragged] = createSignal<Channel | null>(null);
/** The channel or category below the pointer, and the side where the dragged one would go. */
const [over, setOver] = createSignal<{ id: Id; side: "above" | "below" | "into" } | null>(null);
/** The result of the last move, for screen readers. */
const [told, setTold] = createSignal("");
export { dragged, over, told };

function tell(channel: Channel): void {
  const branch = channelTree(channel.guild_id as Id).find((one) => one.channels.some((each) => each.id === channel.id));
  if (!branch) return void setTold(text.moved({ name: channelName(channel) }));
  const at = branch.channels.findIndex((each) => each.id === channel.id);
  const where = branch.category ? channelName(branch.category) : text.noCategory;
  setTold(text.place({ name: channelName(channel), position: at + 1, count: branch.channels.length, category: where }));
}

async function put(channel: Channel, to: Spot): Promise<void> {
  const guildId = channel.guild_id as Id;
  const list = moves(all(guildId), channel.id, to);
  const category = channel.type !== ChannelType.CATEGORY && to.parent !== channel.parent_id ? channels[to.parent ?? ""] : undefined;
  if (!list.length || !(await attempt(() => moveChannels(guildId, list)))) return;
  tell(channel);
  if (category && may(channel, "MANAGE_ROLES")) void attempt(async () => (await import("../../moderation/members/dryRun.tsx")).offerSync(channel, category));
}

/** Return whether a channel can move one step up or down. */
export function canStep(channel: Channel, by: 1 | -1): boolean {
  return step(all(channel.guild_id as Id), channel.id, by) !== null;
}

/** Move a channel or category one step. The element with the focus keeps it. */
export function moveStep(channel: Channel, by: 1 | -1): void {
  const to = step(all(channel.guild_id as Id), channel.id, by);
  if (!to) return;
  const had = document.activeElement?.tagName;
  const done = put(channel, to);
  const focus = () => document.querySelector<HTMLElement>(`[data-place="${channel.id}"] ${had === "BUTTON" ? "button" : ":is(a, button)"}`)?.focus();
  queueMicrotask(focus);
  void done.then(() => document.activeElement === document.body && focus());
}

/** Move the focused channel if the key is Ctrl Shift with an arrow. */
export function moveKeys(event: KeyboardEvent, channel: Channel): void {
  const by = event.key === "ArrowDown" ? 1 : event.key === "ArrowUp" ? -1 : 0;
  if (!by || !event.shiftKey || !(event.ctrlKey || event.metaKey)) return;
  event.preventDefault();
  event.stopPropagation();
  moveStep(channel, by);
}

/** Return the drag and drop handlers of a channel or category. */
export function dragging(channel: () => Channel) {
  const category = () => channel().type === ChannelType.CATEGORY;
  return {
    onDragStart(event: DragEvent) {
      event.stopPropagation();
      event.dataTransfer?.setData("text/plain", channelName(channel()));
      if (event.dataTransfer) event.dataTransfer.effectAllowed = "move";
      setDragged(channel());
    },
    onDragOver(event: DragEvent & { currentTarget: HTMLElement }) {
      if (memberDropAction(event, channel())) {
        event.preventDefault();
        return void setOver({ id: channel().id, side: "into" });
      }
      const one = dragged();
      if (!one || one.guild_id !== channel().guild_id || one.id === channel().id || isFavorite(channel().id)) return;
      const moving = one.type === ChannelType.CATEGORY;
      if (moving && !category()) return;
      event.preventDefault();
      const box = event.currentTarget.getBoundingClientRect();
      const side = event.clientY < box.top + box.height / 2 ? "above" : "below";
      setOver({ id: channel().id, side: category() && !moving ? "into" : side });
    },
    onDragLeave(event: DragEvent & { currentTarget: HTMLElement }) {
      // The pointer may still be over a child of this element.
      if (over()?.id === channel().id && !event.currentTarget.contains(event.relatedTarget as Node | null)) setOver(null);
    },
    onDrop(event: DragEvent) {
      const moveMember = memberDropAction(event, channel());
      if (moveMember) {
        event.preventDefault();
        moveMember();
        return drop();
      }
      const [one, spot] = [dragged(), over()];
      if (!one || !spot) return;
      event.preventDefault();
      void put(one, place(channel(), spot.side));
      drop();
    },
    onDragEnd: drop,
  };
}

function drop(): void {
  setDragged(null);
  setOver(null);
}

/** Return the place above or below a channel, or at the top of a category. */
function place(beside: Channel, side: "above" | "below" | "into"): Spot {
  const tree = channelTree(beside.guild_id as Id);
  if (side === "into") return { parent: beside.id, before: tree.find((one) => one.category?.id === beside.id)?.channels[0]?.id ?? null };
  const list = beside.type === ChannelType.CATEGORY ? tree.flatMap((one) => one.category ?? []) : (tree.find((one) => one.channels.some((each) => each.id === beside.id))?.channels ?? []);
  const at = list.findIndex((one) => one.id === beside.id);
  const parent = beside.type === ChannelType.CATEGORY ? null : (tree.find((one) => one.channels.some((each) => each.id === beside.id))?.category?.id ?? null);
  return { parent, before: list[side === "above" ? at : at + 1]?.id ?? null };
}

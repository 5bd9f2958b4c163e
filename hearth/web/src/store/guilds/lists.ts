// Member lists of large guilds: the server sorts them and sends the requested parts.
import { createStore, produce } from "solid-js/store";
import type { Id, Member, Presence } from "../../core/api/types.ts";
import type { Reducers } from "../events.ts";
import { noteMember } from "./guilds.ts";
import { myId } from "../users/session.ts";
import { setStatus, setTemporaryStatuses } from "../users/users.ts";

export type Item = { group: { id: string; count: number } } | { member: Id; presence?: Presence };

export interface List {
  groups: { id: string; count: number }[];
  items: (Item | undefined)[];
  memberCount: number;
  onlineCount: number;
}

const [lists, setLists] = createStore<Record<string, List>>({});
export { lists };

export const listKey = (guildId: Id, id: string): string => `${guildId}/${id}`;

/** The rows that get updates, by guild. Other rows are kept only to fill a list until its update arrives. */
const openRows = new Map<Id, { key: string; ranges: [number, number][] }>();

/** Record which rows of a guild's member lists get updates. */
export function setOpenRows(guildId: Id, listId = "everyone", ranges: [number, number][] = []): void {
  openRows.set(guildId, { key: listKey(guildId, listId), ranges });
  showStatuses();
}

function showStatuses(): void {
  const rows = [...openRows.values()].flatMap(({ key, ranges }) => ranges.flatMap(([start, end]) => lists[key]?.items.slice(start, end + 1)));
  setTemporaryStatuses("list", rows.flatMap((row) => (row && "member" in row && row.presence) || []));
}

type Told = { group: { id: string; count: number } } | { member: Member & { presence?: Presence } };

interface Update {
  guild_id: Id;
  id: string;
  groups: { id: string; count: number }[];
  member_count: number;
  online_count: number;
  ops: (
    | { op: "SYNC"; range: [number, number]; items: Told[] }
    | { op: "INSERT"; index: number; item: Told }
    | { op: "UPDATE"; index: number; item: Told }
    | { op: "DELETE"; index: number }
    | { op: "INVALIDATE"; range: [number, number] }
  )[];
}

function taken(guildId: Id, told: Told): Item {
  if ("group" in told) return { group: told.group };
  const { presence, ...member } = told.member;
  noteMember(guildId, member);
  // A worker with only part of a guild reports the user's own status in no other way.
  if (presence && member.user.id === myId()) setStatus(member.user.id, presence.status, presence.activities);
  return { member: member.user.id, presence };
}

export const reducers: Reducers = {
  READY() {
    setLists(produce((all) => Object.keys(all).forEach((key) => delete all[key])));
    showStatuses();
  },
  GUILD_MEMBER_LIST_UPDATE(d: Update) {
    const key = listKey(d.guild_id, d.id);
    const items = [...(lists[key]?.items ?? [])];
    for (const op of d.ops) {
      if ("range" in op) items.fill(undefined, op.range[0], op.range[1] + 1);
      if (op.op === "SYNC") op.items.forEach((item, i) => (items[op.range[0] + i] = taken(d.guild_id, item)));
      else if (op.op === "INSERT") items.splice(op.index, 0, taken(d.guild_id, op.item));
      else if (op.op === "UPDATE") items[op.index] = taken(d.guild_id, op.item);
      else if (op.op === "DELETE") items.splice(op.index, 1);
    }
    // No operation updates a heading whose count has changed.
    items.forEach((item, i) => {
      const group = item && "group" in item && d.groups.find(({ id }) => id === item.group.id);
      if (group) items[i] = { group };
    });
    setLists(key, { groups: d.groups, items, memberCount: d.member_count, onlineCount: d.online_count });
    showStatuses();
  },
};

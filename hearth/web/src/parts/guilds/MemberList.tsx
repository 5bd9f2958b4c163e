// Members who can see a channel: first by separately shown roles, then online, then offline.
import { createEffect, createMemo, For, type JSX, on, onCleanup, Show } from "solid-js";
import { subscribe, unsubscribe } from "../../actions/guilds/members.ts";
import { P, resolve } from "../../core/guilds/permissions.ts";
import type { Channel, Id } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { shell } from "../../i18n/shell.ts";
import { channels, worldOf } from "../../store/guilds/channels.ts";
import { colourIn, hasAllMembers, members, nameIn, rolesOf } from "../../store/guilds/guilds.ts";
import { type Item, type List, listKey, lists } from "../../store/guilds/lists.ts";
import { isDormant } from "../../store/messages/focus.ts";
import { session } from "../../store/users/session.ts";
import { knownStatusOf } from "../../store/users/strangers.ts";
import { statusOf } from "../../store/users/users.ts";
import { createRowWindow } from "../../ui/rowWindow.ts";
import { CustomStatus } from "../users/CustomStatus.tsx";
import { Face } from "../users/Face.tsx";
import styles from "./MemberList.module.css";
import { UserBadges } from "../users/UserBadges.tsx";
import { showProfile } from "../users/profile.ts";
import { offlineNote } from "../shell/offlineNote.ts";

const text = shell.members;

const ROW_PX = 44;
/** Rows that the server sends at a time. */
const STEP = 100;

/** Compute the list for a community whose members are all known here. The server sends that of larger ones. */
function computed(channel: Channel): Item[] {
  const guildId = channel.guild_id as Id;
  const world = worldOf(guildId);
  if (!world) return [];
  const now = serverNow();
  const seen = Object.values(members[guildId] ?? {}).filter((one) => resolve(world, one, channel, now) & P.VIEW_CHANNEL);
  const hoisted = rolesOf(guildId).filter((role) => role.hoist && role.id !== guildId);
  const groups = new Map<string, Id[]>([...hoisted.map((role) => [role.id, []] as [string, Id[]]), ["online", []], ["offline", []]]);
  for (const member of seen) {
    const id = member.user.id;
    const role = hoisted.find((one) => member.roles.includes(one.id));
    const group = statusOf(id) === "offline" ? "offline" : (role?.id ?? "online");
    groups.get(group)?.push(id);
  }
  const order = new Intl.Collator();
  return [...groups]
    .filter(([, ids]) => ids.length)
    .flatMap(([id, ids]): Item[] => [
      { group: { id, count: ids.length } },
      ...ids
        .map((one) => ({ one, name: nameIn(guildId, one) }))
        .sort((a, b) => order.compare(a.name, b.name))
        .map(({ one }) => ({ member: one })),
    ]);
}

export default function MemberList(props: { channel: Channel }): JSX.Element {
  const guildId = createMemo(() => props.channel.guild_id as Id);
  const large = () => !hasAllMembers(guildId());
  let scroller!: HTMLElement;
  const { first, end, height } = createRowWindow(() => scroller, (offset) => Math.floor(offset / ROW_PX));

  const key = createMemo(() => listKey(guildId(), props.channel.member_list_id ?? "everyone"));
  // A new session starts without lists. The old one stays until the next arrives, which keeps the scroll position.
  const newest = createMemo<[string, List | undefined]>((was) => [key(), lists[key()] ?? (was?.[0] === key() ? was[1] : undefined)]);
  const told = () => newest()[1];
  // Each person keeps one item, and with it the elements of their row, when others come or go.
  const kept = new Map<Id, Item>();
  const same = (item: Item | undefined) => {
    if (!item || !("member" in item)) return item;
    if (!kept.has(item.member)) kept.set(item.member, item);
    return kept.get(item.member);
  };
  // Most channels have the same members, so a switch between them computes nothing.
  const accessOf = (channel: Channel) => JSON.stringify([channel.guild_id, channel.permission_overwrites]);
  const sample = createMemo<Channel>((last) => (last && channels[last.id] === last && accessOf(last) === accessOf(props.channel) ? last : props.channel));
  const items = createMemo<(Item | undefined)[]>(() => {
    const list = large() ? told() : undefined;
    if (!list) return computed(sample()).map(same);
    const all = list.groups.reduce((sum, group) => sum + group.count + 1, 0);
    return Array.from({ length: all }, (_, i) => same(list.items[i]));
  });
  const window = createMemo(() => items().slice(first(), end()));

  // For a large community, the server sends the part of the list that is on screen.
  const followed = createMemo(() => large() && !isDormant() && guildId());
  // The rows keep their statuses during a reconnect.
  const isConnected = createMemo(() => session.connection === "ready");
  const listOf = (channel?: Channel) => channel && listKey(channel.guild_id as Id, channel.member_list_id ?? "everyone");
  // Channels with the same list share a subscription.
  const source = createMemo<Id>((last) => (last && listOf(channels[last]) === listOf(props.channel) ? last : props.channel.id));
  // The next range loads half a range before it scrolls into view.
  const lastStep = createMemo(() => Math.floor(first() / STEP) + Number((first() % STEP) + height() / ROW_PX > STEP / 2));
  createEffect(on(followed, (id) => id && onCleanup(() => unsubscribe(id))));
  createEffect(
    on([followed, source, createMemo(() => Math.floor(first() / STEP)), lastStep, isConnected, key], ([id, channel, step, end]) => {
      if (!id) return;
      const ranges: [number, number][] = [[0, STEP - 1]];
      for (const at of new Set([step, end])) if (at > 0) ranges.push([at * STEP, at * STEP + STEP - 1]);
      subscribe(id, channel, ranges);
    }),
  );

  return (
    <aside ref={scroller} class={styles.list} aria-label={text.label} tabindex="0">
      <div class={styles.all} style={{ height: `${items().length * ROW_PX}px` }}>
        <div class={styles.window} style={{ translate: `0 ${first() * ROW_PX}px` }}>
          <For each={window()}>{(item, index) => <MemberRow item={item} guildId={guildId()} continuesGap={!item && index() > 0 && !window()[index() - 1]} />}</For>
        </div>
      </div>
    </aside>
  );
}

/** Offline, only the first of several missing rows says so. */
export function MemberRow(props: { item: Item | undefined; continuesGap?: boolean; guildId?: Id; ownerId?: Id | null }): JSX.Element {
  const item = () => props.item;
  const group = () => {
    const one = item();
    return one && "group" in one ? one.group : null;
  };
  const member = () => {
    const one = item();
    return one && "member" in one ? one.member : null;
  };
  const title = (id: string) => (id === "online" ? text.online : id === "offline" ? text.offline : (rolesOf(props.guildId ?? "").find((role) => role.id === id)?.name ?? ""));
  return (
    <div class={styles.row}>
      <Show when={group()}>
        {(one) => (
          <h2 class={styles.group}>
            {title(one().id)} <span>{one().count}</span>
          </h2>
        )}
      </Show>
      <Show when={member()}>
        {(id) => (
          <button
            type="button"
            class={styles.member}
            data-user={id()}
            data-away={knownStatusOf(id(), props.guildId) === "offline" || undefined}
            onClick={(event) => showProfile(id(), props.guildId, event.currentTarget)}
          >
            <Face id={id()} guildId={props.guildId} size={32} status />
            <span class={styles.names}>
              <span class={styles.name}>
                <span class="cut" data-colour={colourIn(props.guildId, id()) ? "" : undefined} style={{ "--role": colourIn(props.guildId, id()) }}>
                  {nameIn(props.guildId, id())}
                </span>
                <UserBadges id={id()} guildId={props.guildId} ownerId={props.ownerId} />
              </span>
              <CustomStatus id={id()} />
            </span>
          </button>
        )}
      </Show>
      <Show when={!item()}>
        {offlineNote() ? !props.continuesGap && <span class={`${styles.missing} cut soft small`}>{offlineNote()}</span> : <span class={styles.bone} aria-hidden="true" />}
      </Show>
    </div>
  );
}

// The column of communities at the edge, with marks for unread messages and mentions.
import { createMemo, createSignal, For, type JSX, Show, Suspense } from "solid-js";
import { lazy } from "../../ui/loading/lazy.ts";
import { iconUrl } from "../../core/api/cdn.ts";
import { type Folder, keyOf } from "../../core/guilds/folders.ts";
import type { Guild } from "../../core/api/types.ts";
import { home } from "../../i18n/home.ts";
import { shell } from "../../i18n/shell.ts";
import { channels, channelTree, isVoice, isWritten, privateList } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { mutedChannel } from "../../store/notifications/notify.ts";
import { isOpenGuild, place } from "../../store/shell/place.ts";
import { openFolders, places, setOpenFolders } from "../../store/shell/prefs.ts";
import { guildBadge, mentionsIn } from "../../store/notifications/reads.ts";
import { friendRequestCount } from "../../store/users/relationships.ts";
import { railOrder } from "../../store/users/settings.ts";
import { Avatar } from "../../ui/Avatar.tsx";
import { Badge } from "../../ui/Badge.tsx";
import { Flame, Icon } from "../../ui/Icon.tsx";
import { atPointer, type Spot } from "../../ui/Menu.tsx";
import { longPress } from "../../ui/press.ts";
import { follow, followWith, navigate, path } from "../../ui/router.ts";
import { RailDm } from "../users/RailDm.tsx";
import { UnreadPill } from "./channels/UnreadPill.tsx";
import styles from "./Rail.module.css";
import { dragged, dragging, folderName, moveKeys, over, told } from "./railMoves.ts";
import { activeVoiceChannels, own } from "../../store/voice/voice.ts";
import { narrow } from "../../ui/media.ts";

const RailMenu = lazy(() => import("./RailMenu.tsx"));

/** Return the address at which a community opens: its channel of the last visit, or its first channel. */
export function guildPath(guildId: string): string {
  return pathIn(guildId, places()[guildId]);
}

function pathIn(guildId: string, kept: string | undefined): string {
  if (kept && channels[kept]?.guild_id === guildId) return `/channels/${guildId}/${kept}`;
  const all = channelTree(guildId).flatMap((branch) => branch.channels);
  const first = all.find((one) => isWritten(one) && !isVoice(one)) ?? all[0];
  return first ? `/channels/${guildId}/${first.id}` : `/channels/${guildId}`;
}

const text = shell.rail;

/** On a phone, the home screen stays to show the community's channels. */
const browse = followWith((to) => navigate(to, { keepCover: true }));

/** A finger scrolls and opens the menu instead of dragging. */
const DRAGS = matchMedia("(hover: hover)").matches;

/** Further unread conversations count on the home button, so that the communities stay in view. */
const MAX_UNREAD_DMS = 5;

export function Rail(props: { onAdd: () => void }): JSX.Element {
  const unreadDms = createMemo(() => privateList().filter((channel) => mentionsIn(channel) > 0));
  const shownDms = createMemo(() => unreadDms().filter((channel) => !mutedChannel(channel)).slice(0, MAX_UNREAD_DMS));
  const waiting = () => {
    const direct = unreadDms().filter((channel) => !shownDms().includes(channel)).reduce((sum, one) => sum + mentionsIn(one), 0);
    return direct + friendRequestCount();
  };
  const order = createMemo(railOrder);
  // Entries are named by strings, so that a moved one keeps its elements.
  const keys = createMemo(() => order().map(keyOf), undefined, { equals: (a, b) => a.join() === b.join() });
  const [menu, setMenu] = createSignal<{ key: string; at: Spot } | null>(null);
  const open = (key: string) => (x: number, y: number) => setMenu({ key, at: atPointer(x, y) });
  let nav!: HTMLElement;
  return (
    <nav ref={nav} class={styles.rail} aria-label={text.label}>
      <UnreadPill list={() => nav} side="above" compact />
      <ul>
        <Show when={!narrow()}>
          <li>
            <a
              class={styles.entry}
              href="/channels/@me"
              aria-current={place().guild === "@me" ? "page" : undefined}
              aria-label={named(home.title, false, waiting())}
              data-mentions={waiting() || undefined}
              data-tip={home.title}
              data-tip-at="end"
              onClick={follow}
            >
              <span class={styles.home}>
                <Flame size={28} />
              </span>
              <Badge count={waiting()} class={styles.badge} />
            </a>
          </li>
          <For each={shownDms()}>{(channel) => <RailDm channel={channel} />}</For>
          <li class={styles.line} aria-hidden="true" />
        </Show>
        <For each={keys()}>
          {(key) => (
            <Show when={order().find((one) => one.id !== null && keyOf(one) === key)} fallback={<Entry id={key} onMenu={open} />}>
              {(folder) => <FolderEntry folder={folder()} onMenu={open} />}
            </Show>
          )}
        </For>
        <li>
          <button
            type="button"
            class={styles.entry}
            aria-label={text.add}
            data-tip={text.add}
            data-tip-at="end"
            onClick={() => props.onAdd()}
          >
            <span class={styles.home}>
              <Icon name="plus" size={24} />
            </span>
          </button>
        </li>
        <li>
          <a
            class={styles.entry}
            href="/discover"
            aria-current={path() === "/discover" ? "page" : undefined}
            aria-label={shell.discover}
            data-tip={shell.discover}
            data-tip-at="end"
            onClick={follow}
          >
            <span class={styles.home}>
              <Icon name="compass" size={24} />
            </span>
          </a>
        </li>
      </ul>
      <UnreadPill list={() => nav} side="below" compact />
      <p class="unseen" role="status">
        {told()}
      </p>
      <Show when={menu()} keyed>
        {(one) => (
          <Suspense>
            <RailMenu entry={one.key} at={one.at} onClose={() => setMenu(null)} />
          </Suspense>
        )}
      </Show>
    </nav>
  );
}

function named(name: string, unread: boolean, count: number): string {
  if (count) return text.mentions({ name, count });
  return unread ? text.unread({ name }) : name;
}

type OnMenu = (key: string) => (x: number, y: number) => void;

/** Return what makes an entry movable, and opens its menu. */
function handle(key: string, onMenu: OnMenu, takes: () => boolean) {
  return {
    draggable: DRAGS,
    onKeyDown: (event: KeyboardEvent) => moveKeys(event, key),
    onPointerDown: longPress(onMenu(key)),
    onContextMenu(event: MouseEvent) {
      event.preventDefault();
      event.stopPropagation();
      onMenu(key)(event.clientX, event.clientY);
    },
    ...dragging(key, takes),
  };
}
const side = (key: string) => (over()?.key === key ? over()?.side : undefined);

const hasVoice = (guildIds: string[]) => guildIds.some((id) => activeVoiceChannels(id).length > 0);

function VoiceBadge(props: { guildIds: string[] }): JSX.Element {
  return (
    <Show when={hasVoice(props.guildIds)}>
      <span class={styles.voice} data-joined={(own.phase === "connected" && props.guildIds.includes(own.guildId ?? "")) || undefined}>
        <Icon name="volume" size={12} />
      </span>
    </Show>
  );
}

function Entry(props: { id: string; inside?: boolean; onMenu: OnMenu }): JSX.Element {
  // These look at every channel, so a switch must not repeat them.
  const badge = createMemo(() => guildBadge(props.id));
  const inVoice = createMemo(() => hasVoice([props.id]));
  const lastVisited = createMemo(() => places()[props.id]);
  const href = createMemo(() => pathIn(props.id, lastVisited()));
  return (
    <Show when={guilds[props.id]}>
      {(guild) => (
        <li class={styles.place} data-rail={props.id} data-over={side(props.id)} data-dragged={dragged() === props.id || undefined} {...handle(props.id, props.onMenu, () => !props.inside)}>
          <a
            class={styles.entry}
            draggable={false}
            href={href()}
            aria-current={isOpenGuild(props.id) ? "page" : undefined}
            data-unread={badge().unread || undefined}
            data-mentions={badge().mentions || undefined}
            aria-label={named(guild().name, badge().unread, badge().mentions)}
            aria-description={inVoice() ? text.voice : undefined}
            data-tip={guild().name}
            data-tip-at="end"
            onClick={browse}
          >
            <Avatar id={props.id} name={guild().name} src={iconUrl(guild() as Guild)} size={48} square />
            <VoiceBadge guildIds={[props.id]} />
            <Badge count={badge().mentions} class={styles.badge} />
          </a>
        </li>
      )}
    </Show>
  );
}

/** A folder: closed, it shows its first communities and the marks of all. */
function FolderEntry(props: { folder: Folder; onMenu: OnMenu }): JSX.Element {
  const id = props.folder.id as number;
  const key = keyOf(props.folder);
  const isOpen = () => openFolders().includes(id);
  const badges = () => props.folder.guild_ids.map(guildBadge);
  const unread = () => !isOpen() && badges().some((one) => one.unread);
  const mentions = () => (isOpen() ? 0 : badges().reduce((sum, one) => sum + one.mentions, 0));
  const name = () => text.folder({ name: folderName(props.folder) });
  const hiddenGuilds = () => (isOpen() ? [] : props.folder.guild_ids);
  const colour = () => props.folder.color;
  return (
    <li
      class={`${styles.place} ${styles.folder}`}
      data-rail={key}
      data-open={isOpen() || undefined}
      data-over={side(key)}
      data-dragged={dragged() === key || undefined}
      style={{ "--folder": colour() === null ? undefined : `#${colour()?.toString(16).padStart(6, "0")}` }}
      {...handle(key, props.onMenu, () => true)}
    >
      <button
        type="button"
        class={styles.entry}
        aria-expanded={isOpen()}
        aria-label={named(name(), unread(), mentions())}
        data-unread={unread() || undefined}
        data-mentions={mentions() || undefined}
        aria-description={hasVoice(hiddenGuilds()) ? text.voice : undefined}
        data-holds={(!isOpen() && props.folder.guild_ids.includes(place().guild ?? "")) || undefined}
        data-tip={folderName(props.folder)}
        data-tip-at="end"
        onClick={() => setOpenFolders(isOpen() ? openFolders().filter((one) => one !== id) : [...openFolders(), id])}
      >
        <span class={styles.tile}>
          <Show when={!isOpen()} fallback={<Icon name="folder" size={24} />}>
            <For each={props.folder.guild_ids.slice(0, 4)}>
              {(one) => <Avatar id={one} name={guilds[one]?.name ?? ""} src={guilds[one] && iconUrl(guilds[one] as Guild)} size={18} />}
            </For>
          </Show>
        </span>
        <VoiceBadge guildIds={hiddenGuilds()} />
        <Badge count={mentions()} class={styles.badge} />
      </button>
      <Show when={isOpen()}>
        <ul>
          <For each={props.folder.guild_ids}>{(one) => <Entry id={one} inside onMenu={props.onMenu} />}</For>
        </ul>
      </Show>
    </li>
  );
}

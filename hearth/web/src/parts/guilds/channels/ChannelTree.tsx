// The channels of a community by category. A folded category shows only channels with something new.
import { createMemo, createSignal, For, type JSX, Show, Suspense } from "solid-js";
import { lazy } from "../../../ui/loading/lazy.ts";
import { join } from "../../../actions/voice/voice.ts";
import { isAside, isForum, isThread } from "../../../core/threads/threads.ts";
import { type Channel, ChannelType, type Id } from "../../../core/api/types.ts";
import { favorites } from "../../../i18n/favorites.ts";
import { home } from "../../../i18n/home.ts";
import { DraftMark, showsDraft } from "./DraftMark.tsx";
import { shell } from "../../../i18n/shell.ts";
import { threadLinks } from "../../../i18n/threadLinks.ts";
import { channelName, channelsOf, isRestricted, isVoice, isWritten, may, mayIn, publicChannel } from "../../../store/guilds/channels.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { isHiddenByMute, mutedChannel } from "../../../store/notifications/notify.ts";
import { isOnScreen, isOpenChannel, setPane } from "../../../store/shell/place.ts";
import { plannedIn } from "../../../store/community/planned.ts";
import { folded, setFolded } from "../../../store/shell/prefs.ts";
import { isUnread, mentionsIn } from "../../../store/notifications/reads.ts";
import { isFavorite, type SidebarBranch, sidebarTree } from "../../../store/users/favorites.ts";
import { isFull, managesRoom, own, stages, voicesIn } from "../../../store/voice/voice.ts";
import { Badge } from "../../../ui/Badge.tsx";
import { Icon, type IconName } from "../../../ui/Icon.tsx";
import { atPointer, Menu, type MenuItem, type Spot } from "../../../ui/Menu.tsx";
import { longPress } from "../../../ui/press.ts";
import { follow } from "../../../ui/router.ts";
import { narrow } from "../../../ui/media.ts";
import { GuildBanner } from "../GuildBanner.tsx";
import styles from "./ChannelTree.module.css";
import { CategoryHead } from "./CategoryHead.tsx";
import { canStep, dragged, dragging, moveKeys, moveStep, over, told } from "./channelMoves.ts";
import { createDrawnRows } from "./drawnRows.ts";
import { openDialog } from "../../shell/dialogs.ts";
import { copy } from "../../../ui/clipboard.ts";
import { copyIdItem } from "../../shell/copyId.ts";
import { favoriteItem } from "../../shell/favoriteItem.ts";
import { MoreButton } from "../../shell/MoreButton.tsx";
import { muteItem } from "../../notifications/muting.ts";
import { readChannels } from "../../notifications/reading.ts";
import { UnreadPill } from "./UnreadPill.tsx";
import { isAgeGated } from "../../../store/moderation/ageGate.ts";
import { publicOrigin } from "../../../store/shell/origins.ts";
import { later } from "../../bots/AnswerHosts.tsx";
import { touch } from "../../../ui/media.ts";

const Voices = later(async () => ({ default: (await import("../../voice/Voices.tsx")).Voices }));
const Joined = lazy(() => import("../../threads/Joined.tsx"));
const EventsEntry = lazy(() => import("../../community/events/EventsEntry.tsx"));

const text = shell.channels;

/** A community with more channels than this draws only the rows near the visible part. */
const MAX_FULLY_DRAWN = 100;

export function channelIcon(channel: Channel): IconName {
  if (publicChannel(channel)) return "globe";
  if (guilds[channel.guild_id ?? ""]?.rules_channel_id === channel.id) return "rules";
  if (channel.type === ChannelType.STAGE) return "stage";
  if (channel.creates_rooms) return "plus";
  if (isVoice(channel)) return "volume";
  if (channel.type === ChannelType.ANNOUNCEMENT) return "megaphone";
  if (isForum(channel)) return channel.type === ChannelType.MEDIA ? "picture" : "forum";
  return isThread(channel) ? "thread" : "hash";
}

export function ChannelTree(props: { guildId: string }): JSX.Element {
  const fold = (id: string) =>
    setFolded(folded().includes(id) ? folded().filter((one) => one !== id) : [...folded(), id]);
  /** The joined threads and the one on screen, by the ID of their channel. */
  const threads = createMemo(() => {
    const found: Record<Id, Channel[]> = {};
    for (const one of channelsOf(props.guildId)) {
      if (isThread(one) && (!isAside(one) || mentionsIn(one) || isOnScreen(one.id))) (found[one.parent_id as Id] ??= []).push(one);
    }
    return found;
  });
  const matters = (one: Channel) => isUnread(one) || isOnScreen(one.id);
  const needsAttention = (channel: Channel) => isOnScreen(channel.id) || own.channelId === channel.id || mentionsIn(channel) > 0;
  const listed = (channel: Channel | null) =>
    channel !== null && (!isHiddenByMute(channel) || isFavorite(channel.id) || needsAttention(channel) || threads()[channel.id]?.some(needsAttention));
  const shown = (list: Channel[], category: Channel | null) =>
    category && folded().includes(category.id)
      ? list.filter((one) => matters(one) || voicesIn(one).length > 0 || threads()[one.id]?.some(matters))
      : list;
  const manage = () => mayIn(props.guildId, "MANAGE_CHANNELS");
  const tree = createMemo(() => sidebarTree(props.guildId));
  // Branches are named by strings. Otherwise each new channel would replace the whole list, with its focus and menus.
  const keys = createMemo(() => tree().map((one, at) => one.category?.id ?? String(at)), undefined, { equals: (a, b) => a.join() === b.join() });
  const find = (key: string) => tree()[keys().indexOf(key)];
  let nav!: HTMLElement;
  const isLong = createMemo(() => tree().reduce((count, branch) => count + branch.channels.length, 0) > MAX_FULLY_DRAWN);
  const drawnRows = createMemo(() => (isLong() ? createDrawnRows(() => nav) : () => true));
  return (
    <nav ref={nav} class={styles.tree} aria-label={text.label}>
      <UnreadPill list={() => nav} side="above" />
      <Show when={!narrow()}>
        <GuildBanner guildId={props.guildId} />
      </Show>
      <Show when={plannedIn(props.guildId).length}>
        <Suspense>
          <EventsEntry guildId={props.guildId} />
        </Suspense>
      </Show>
      <For each={keys()}>
        {(key) => {
          // A branch that disappears is still asked for its channels once.
          const branch = createMemo<SidebarBranch>((before) => find(key) ?? before, find(key) as SidebarBranch);
          return (
            <Show when={listed(branch().category) || branch().channels.some(listed)}>
              <section class={branch().isFavorites ? styles.favorites : undefined}>
                <Show when={branch().isFavorites}>
                  <h2>
                    <Icon name="star" size={14} />
                    {favorites.title}
                  </h2>
                </Show>
                <Show when={branch().category}>
                  {(category) => (
                    <CategoryHead category={category()} open={!folded().includes(category().id)} onFold={() => fold(category().id)} />
                  )}
                </Show>
                <ul>
                  <For each={shown(branch().channels.filter(listed), branch().category)}>
                    {(channel) => (
                      <>
                        <Entry channel={channel} isNear={drawnRows()(channel.id)} />
                        <Show when={threads()[channel.id]}>
                          {(joined) => (
                            <Suspense>
                              <Joined threads={joined()} />
                            </Suspense>
                          )}
                        </Show>
                      </>
                    )}
                  </For>
                </ul>
              </section>
            </Show>
          );
        }}
      </For>
      <p class="unseen" role="status">
        {told()}
      </p>
      <Show when={!tree().some((branch) => branch.channels.length)}>
        <p class={styles.empty}>
          {manage() ? text.none : text.hidden}
        </p>
      </Show>
      <UnreadPill list={() => nav} side="below" />
    </nav>
  );
}

function Entry(props: { channel: Channel; isNear: boolean }): JSX.Element {
  const [menu, setMenu] = createSignal<Spot | null>(null);
  const open = (x: number, y: number) => setMenu(atPointer(x, y));
  const unread = () => isUnread(props.channel);
  const count = () => mentionsIn(props.channel);
  const here = () => isOpenChannel(props.channel.id);
  const name = () => channelName(props.channel);
  const voice = () => isVoice(props.channel);
  // People in a call are always listed, and their labels need a positioned row.
  const isDrawn = createMemo(() => props.isNear || menu() !== null || (voice() && voicesIn(props.channel).length > 0));
  const enterable = () => may(props.channel, "CONNECT") && (!isFull(props.channel) || may(props.channel, "MOVE_MEMBERS"));
  const manage = () => may(props.channel, "MANAGE_CHANNELS");
  /** A favorite isn't shown in its place, so a move would change the order for everyone else unseen. */
  const movable = () => manage() && !isFavorite(props.channel.id);
  const items = (): MenuItem[] => {
    const list = [...readChannels([props.channel]), favoriteItem(props.channel)];
    if (managesRoom(props.channel)) list.unshift({ text: text.roomSettings, icon: "pencil", run: () => openDialog({ kind: "voiceRoom", channelId: props.channel.id }) });
    if (may(props.channel, "CREATE_INSTANT_INVITE")) {
      list.push({ text: text.invite, icon: "mail", run: () => openDialog({ kind: "invite", channelId: props.channel.id }) });
    }
    list.push(muteItem(menu() as Spot, props.channel.guild_id, props.channel.id));
    list.push({ text: shell.notifications, icon: "bell", run: () => openDialog({ kind: "notify", guildId: props.channel.guild_id, channelId: props.channel.id }) });
    if (movable() && canStep(props.channel, -1)) list.push({ text: text.up, fold: "phone", icon: "up", apart: true, run: () => moveStep(props.channel, -1) });
    if (movable() && canStep(props.channel, 1)) list.push({ text: text.down, fold: "phone", icon: "down", run: () => moveStep(props.channel, 1) });
    if (manage() || may(props.channel, "MANAGE_ROLES") || may(props.channel, "MANAGE_WEBHOOKS")) {
      list.push({ text: text.edit, icon: "gear", apart: true, run: () => openDialog({ kind: "edit", channelId: props.channel.id }) });
    }
    const { id, guild_id: guildId } = props.channel;
    if (guildId && mayIn(guildId, "MANAGE_CHANNELS")) {
      list.push({ text: text.duplicate, fold: "phone", icon: "plus", run: () => openDialog({ kind: "channel", guildId, sourceId: id }) });
    }
    list.push({ text: text.copyLink, fold: "phone", icon: "link", apart: true, run: () => void copy(`${publicOrigin()}/channels/${guildId}/${id}`) });
    return [...list, copyIdItem("channel", id)];
  };
  /** The label for screen readers: the name, the type, and what is new. */
  const spoken = () => {
    const kind = stages[props.channel.id] ? text.stage : voice() ? text.voice : isForum(props.channel) ? threadLinks.forum : undefined;
    // The count follows the name as it does on screen, which voice control needs.
    const counted = count() ? text.mentions({ name: name(), count: count() }) : name();
    const typed = kind ? kind({ name: counted }) : counted;
    const locked = isRestricted(props.channel) || props.channel.temporary?.locked ? text.private({ name: typed }) : typed;
    const named = props.channel.nsfw ? text.adults({ name: locked }) : locked;
    const drafted = showsDraft(props.channel.id) ? home.hasDraft({ name: named }) : named;
    return !count() && unread() ? text.unread({ name: drafted }) : drafted;
  };
  const inside = () => (
    <>
      <span class={styles.icon}>
        <Icon name={voice() && !enterable() ? "lock" : channelIcon(props.channel)} size={18} />
        <Show when={(isRestricted(props.channel) || props.channel.temporary?.locked) && (!voice() || enterable())}>
          <Icon name="lock" size={14} class={styles.mark} />
        </Show>
      </span>
      <span class="cut grow">{name()}</span>
      <Show when={props.channel.nsfw}>
        <span class={styles.age} data-badge={text.ageMark} />
      </Show>
      <Show when={stages[props.channel.id]}>
        {(stage) => (
          <span class={styles.live} title={isAgeGated(props.channel.id) ? undefined : stage().topic}>
            {text.live}
          </span>
        )}
      </Show>
      <Show when={!props.channel.creates_rooms && props.channel.user_limit}>
        {(limit) => <span class={styles.limit} data-badge={`${voicesIn(props.channel).length}/${limit()}`} />}
      </Show>
      <DraftMark channelId={props.channel.id} />
      <Badge count={count()} class={styles.count} />
    </>
  );
  return (
    <li
      class={isDrawn() ? styles.line : styles.emptyLine}
      data-place={props.channel.id}
      data-over={over()?.id === props.channel.id ? over()?.side : undefined}
      data-dragged={dragged()?.id === props.channel.id || undefined}
      draggable={movable()}
      onKeyDown={(event) => movable() && moveKeys(event, props.channel)}
      {...dragging(() => props.channel)}
    >
      <Show
        when={isWritten(props.channel) || isForum(props.channel)}
        fallback={
          <span class={styles.entry} data-off title={text.unsupported}>
            {inside()}
          </span>
        }
      >
        <a
          class={isDrawn() ? styles.entry : styles.emptyEntry}
          draggable={false}
          href={`/channels/${props.channel.guild_id}/${props.channel.id}`}
          aria-current={here() ? "page" : undefined}
          data-in={own.channelId === props.channel.id || undefined}
          data-unread={unread() || undefined}
          data-mentions={count() || undefined}
          data-muted={mutedChannel(props.channel) || undefined}
          aria-label={spoken()}
          onClick={(event) => {
            const plain = !event.ctrlKey && !event.metaKey && !event.shiftKey;
            follow(event);
            setPane("none");
            // A click on a voice channel joins it. A tap only shows who is there.
            if (voice() && plain && !touch() && enterable()) join(props.channel);
          }}
          onPointerDown={longPress(open)}
          onContextMenu={(event) => {
            event.preventDefault();
            open(event.clientX, event.clientY);
          }}
        >
          {isDrawn() && inside()}
        </a>
      </Show>
      <Show when={isDrawn()}>
        <MoreButton class={styles.more} name={name()} open={menu() !== null} onOpen={setMenu} />
      </Show>
      <Show when={menu()}>{(at) => <Menu label={name()} at={at()} items={items()} onClose={() => setMenu(null)} />}</Show>
      <Show when={voice()}>
        <Voices channel={props.channel} />
      </Show>
    </li>
  );
}

/** Return the icon beside an open channel's name. Phones hide the list, and with it the lock of a private channel. */
export function titleIcon(channel: Channel): IconName {
  return !channel.thread_metadata && isRestricted(channel) ? "lock" : channelIcon(channel);
}

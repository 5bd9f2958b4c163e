// The main window: communities, channels, the conversation, and what stands beside it.
import { createComputed, createEffect, createMemo, createSignal, on, type JSX, Match, Show, Suspense, Switch, untrack } from "solid-js";
import { lazy } from "../../ui/loading/lazy.ts";
import { lookForCall } from "../../actions/voice/voice.ts";
import { type Channel, ChannelType } from "../../core/api/types.ts";
import { parsePlace } from "../../core/guilds/channels/route.ts";
import { isForum, isThread } from "../../core/threads/threads.ts";
import { common } from "../../i18n/common.ts";
import { shell } from "../../i18n/shell.ts";
import { ModalHost } from "../../parts/bots/ComponentsHost.tsx";
import { openDialog } from "../../parts/shell/dialogs.ts";
import { EmojiPickerHost } from "../../parts/messages/pickers/EmojiPickerHost.tsx";
import { Header } from "../../parts/shell/Header.tsx";
import { isSought, lostChannel } from "../../parts/guilds/channels/lostChannel.ts";
import { ProfileHost } from "../../parts/users/ProfileHost.tsx";
import { guildPath } from "../../parts/guilds/Rail.tsx";
import { tellOfRemovals } from "../../parts/guilds/removals.ts";
import { EarlySearch } from "../../parts/messages/search/EarlySearch.tsx";
import { showHints, Under } from "../../parts/shell/Under.tsx";
import { ViewerHost } from "../../parts/messages/media/ViewerHost.tsx";
import { channels, isPrivate, isVoice, isWritten, mayIn, signedName } from "../../store/guilds/channels.ts";
import { isEncrypted } from "../../store/e2ee/keys.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { chatting, draggedPane, homeTab, pane, panel, place, setChatting, setPane, setPanel, setPlace } from "../../store/shell/place.ts";
import { membersOpen, places, setPlaces } from "../../store/shell/prefs.ts";
import { totalMentions } from "../../store/notifications/reads.ts";
import { isAgeGated } from "../../store/moderation/ageGate.ts";
import { search } from "../../store/messages/search.ts";
import { session } from "../../store/users/session.ts";
import { painted, whenSettled } from "../../store/shell/settled.ts";
import { own } from "../../store/voice/voice.ts";
import { Button } from "../../ui/Button.tsx";
import { narrow, tight } from "../../ui/media.ts";
import { navigate, path } from "../../ui/router.ts";
import { Placeholder } from "../../parts/shell/LoadStatus.tsx";
import { Conversations } from "./Conversations.tsx";
import { Sidebar } from "./Sidebar.tsx";
import styles from "./Shell.module.css";
import { ServerIcon } from "../../parts/shell/ServerIcon.tsx";
import { serverName } from "../../store/shell/identity.ts";
import { isCatchingUp } from "../../store/notifications/catchUp.ts";
import { ensureOrigin, goHome, isAtHome, topPage } from "../../parts/shell/pages.ts";
import { isRestored } from "../../ui/history/entries.ts";
import { CallStrip } from "../../parts/shell/CoverStrips.tsx";
import { DialogHost } from "../../parts/shell/DialogHost.tsx";
import { Lost } from "../../parts/guilds/channels/Lost.tsx";
import TabBar from "./phone/TabBar.tsx";
import { enableSwipes } from "./swipes.ts";

const loadFriends = () => import("../users/Friends.tsx");
const Friends = lazy(loadFriends);
const Pins = lazy(() => import("../../parts/messages/Pins.tsx"));
const Gallery = lazy(() => import("../../parts/messages/gallery/Gallery.tsx"));
const loadSearch = () => import("../../parts/messages/search/Search.tsx");
const Search = lazy(loadSearch);
const Inbox = lazy(() => import("../../parts/notifications/inbox/Inbox.tsx"));
const CatchUp = lazy(() => import("../../parts/notifications/catchUp/CatchUp.tsx"));
const ThreadPanel = lazy(() => import("../../parts/threads/ThreadPanel.tsx"));
const ThreadList = lazy(() => import("../../parts/threads/ThreadList.tsx"));
const GroupMembers = lazy(() => import("../../parts/messages/dms/GroupMembers.tsx"));
const ThreadMembers = lazy(() => import("../../parts/threads/Members.tsx"));
const loadMembers = () => import("../../parts/guilds/MemberList.tsx");
const MemberList = lazy(loadMembers);
const [membersLoaded, setMembersLoaded] = createSignal(false);
const FloatingVideo = lazy(() => import("../../parts/voice/FloatingVideo.tsx"));
const Discover = lazy(() => import("../community/discovery/Discover.tsx"));
const EventLink = lazy(() => import("../../parts/community/events/EventLink.tsx"));

// The friends load while the connection is made if they are the first page.
if (/^\/channels\/@me\/?$/.test(path())) loadFriends().catch(() => {});

export default function Shell(): JSX.Element {
  // An effect would be too late: the previous conversation would be uncovered, and read, for a moment.
  createComputed(() => setPlace(parsePlace(path(), () => !tight())));
  const guildId = createMemo(() => (place().guild === "@me" ? null : place().guild));
  const guild = () => (guildId() ? guilds[guildId() as string] : undefined);
  const channel = createMemo(() => {
    const found = place().channel ? channels[place().channel as string] : undefined;
    return found && (isWritten(found) || isForum(found)) && (found.guild_id ?? "@me") === place().guild ? found : undefined;
  });
  /** The place that the search covers: the community, or the private conversation. */
  const searchScope = () => channel()?.guild_id ?? channel()?.id ?? null;
  /** The thread beside the channel. It gives way to other panels, and waits for its channel's age gate. */
  const sideThread = () => (channel() && panel() === "none" && !isAgeGated(place().channel as string) ? place().thread : undefined);
  /** A link to a message in a voice channel leads to its chat. */
  const linksToChat = createMemo(() => Boolean(place().message && channel() && isVoice(channel() as Channel)));
  const withMembers = () => channel() !== undefined && channel()?.type !== ChannelType.DM;
  /** Narrow screens show the lists of communities and channels only on request. Messages come first. */
  const withNav = () => painted() || !narrow() || !channel() || isAtHome();
  /** The page below the home screen is closed, except while a swipe reveals it. */
  const isCovered = createMemo(() => isAtHome() && !draggedPane());
  const top = createMemo(topPage);
  /** Whether a page lies over both the lists and the conversation. */
  const isShaded = () => top() === "members" || top() === "panel";
  const hasTabs = () => narrow() && (panel() === "none" ? isAtHome() || !place().channel : panel() === "inbox");

  // A path without a channel leads to the nearest one, unless the person must read what happened.
  const lost = lostChannel(channel, (at) => {
    if (at === "@me" && !place().channel) return;
    if (!guilds[at]) goHome({ replace: true });
    else if (guildPath(at) !== path()) navigate(guildPath(at), { replace: true });
  });
  createEffect(() => {
    const one = channel();
    const at = path();
    const kept = untrack(places);
    if (one) setPlaces({ ...kept, [one.guild_id ?? "@me"]: one.id, "": at.split("/").slice(0, 4).join("/") });
    else if (place().guild === "@me") setPlaces({ ...kept, "": at });
  });
  createEffect(
    on(
      () => [place().channel, session.connection] as const,
      ([id, connection], before) => {
        if (before?.[0] !== id && !isRestored()) setChatting(linksToChat());
        const one = id ? channels[id] : undefined;
        if (one && isPrivate(one) && connection === "ready") lookForCall(one.id);
      },
    ),
  );
  createEffect(on(linksToChat, (isLinked) => isLinked && !isRestored() && setChatting(true)));
  // Other pages have tabs, or are about to redirect. The microtask waits for the navigation's end.
  createEffect(on([channel, lost], ([open, gone]) => (open || gone) && queueMicrotask(() => isRestored() || ensureOrigin())));
  createEffect(
    on(
      () => place().channel,
      () => {
        const stays = panel() === "inbox" || (panel() === "search" && (search.everywhere || search.scope === searchScope()));
        if (!stays && !isRestored()) setPanel("none");
      },
    ),
  );
  createEffect(() => {
    const one = channel();
    const name = one ? signedName(one) : guild() ? guild()?.name : path() === "/discover" ? shell.discover : shell.friends;
    const count = totalMentions();
    document.title = `${count ? `(${count}) ` : ""}${name} · ${serverName()}`;
  });

  // Ctrl F must find the search box at once, and what takes the place of a channel must not blink.
  whenSettled(() => Promise.all([loadSearch(), loadFriends()]));
  whenSettled(async () => tight() || ThreadPanel.preload());
  whenSettled(showHints);
  whenSettled(() => import("../../parts/messages/share/arrivals.ts").then((arrivals) => arrivals.askForPlace()));
  // The member list follows the first messages, also without a server. After a failure it waits for a connection.
  const showMembers = () => loadMembers().then(() => setMembersLoaded(true));
  createEffect(() => painted() && showMembers().catch(() => {}));
  whenSettled(showMembers);
  tellOfRemovals();

  const closeShaded = () => (top() === "panel" ? setPanel("none") : setPane("none"));

  let root!: HTMLDivElement;
  if (navigator.maxTouchPoints > 0) createEffect(() => enableSwipes(root));

  return (
    <div
      ref={root}
      class={styles.shell}
      data-pane={draggedPane() ?? pane()}
      data-members={membersOpen() && !sideThread() && !chatting() && withMembers() && panel() === "none" ? "open" : undefined}
      data-tabs={hasTabs() || undefined}
      data-call={own.phase !== "none" || undefined}
      data-split={sideThread() && (isForum(channel()) ? "post" : "thread")}
      data-panel={panel() === "none" ? undefined : panel()}
    >
      <Show when={draggedPane() || top() === "members" || (top() === "panel" && !narrow())}>
        <button type="button" class={styles.shade} aria-label={common.close} onClick={closeShaded} />
      </Show>
      <Sidebar isReady={withNav()} isInert={isShaded()} />
      <main class={styles.main} inert={top() !== "main"} aria-hidden={isAtHome() || undefined}>
        <Conversations channel={isCovered() ? undefined : channel()} />
        <Switch fallback={<Nowhere guildId={guildId()} />}>
          <Match when={channel() || isCovered()}>{null}</Match>
          <Match when={isSought()}>
            <Header icon="home" title={guild()?.name ?? serverName()} />
            <Under />
          </Match>
          <Match when={lost()} keyed>
            {(one) => (
              <>
                <Header icon="home" title={guild()?.name ?? serverName()} />
                <Under />
                <Lost channelId={one.channelId} guildId={guildId()} seen={one.seen} />
              </>
            )}
          </Match>
          <Match when={path().startsWith("/discover")}>
            <Header icon="compass" title={shell.discover} />
            <Under />
            <Suspense fallback={<Placeholder />}>
              <Discover />
            </Suspense>
          </Match>
          <Match when={path().startsWith("/events")}>
            <EventLink />
          </Match>
          <Match when={place().guild === "@me"}>
            <Header title={shell.friends} />
            <Under />
            <Suspense fallback={<Placeholder />}>
              <Friends />
            </Suspense>
          </Match>
        </Switch>
      </main>
      <Show when={sideThread()} keyed>
        {(id) => (
          <Suspense>
            <ThreadPanel threadId={id} />
          </Suspense>
        )}
      </Show>
      <Show when={withMembers() && channel()}>
        {(one) => (
          <div class={styles.members} inert={top() === "panel"} data-page-name="members" data-region>
            <Show when={membersLoaded()}>
              <Suspense>{isThread(one()) ? <ThreadMembers thread={one()} /> : isPrivate(one()) ? <GroupMembers group={one()} /> : <MemberList channel={one()} />}</Suspense>
            </Show>
          </div>
        )}
      </Show>
      <Show when={panel() === "inbox"}>
        <div class={styles.panel} data-page-name="panel" data-region>
          <Suspense fallback={<Placeholder />}>
            <Inbox />
          </Suspense>
        </div>
      </Show>
      <Show when={panel() === "pins" && channel()}>
        {(one) => (
          <div class={styles.panel} data-page-name="panel" data-region>
            <Suspense fallback={<Placeholder />}>
              <Pins channel={one()} />
            </Suspense>
          </div>
        )}
      </Show>
      <Show when={panel() === "media" && !isEncrypted(channel()?.id ?? "") && channel()} keyed>
        {(one) => (
          <div class={styles.panel} data-page-name="panel" data-region>
            <Suspense fallback={<Placeholder />}>
              <Gallery channel={one} />
            </Suspense>
          </div>
        )}
      </Show>
      <Show when={panel() === "threads" && channel()} keyed>
        {(one) => (
          <div class={styles.panel} data-page-name="panel" data-region>
            <Suspense fallback={<Placeholder />}>
              <ThreadList channel={one} />
            </Suspense>
          </div>
        )}
      </Show>
      <Show when={panel() === "search"}>
        <div class={styles.panel} data-page-name="panel" data-region>
          <Suspense fallback={<EarlySearch />}>
            <Search channel={isAtHome() && homeTab() !== "communities" ? undefined : channel()} />
          </Suspense>
        </div>
      </Show>
      <Show when={hasTabs() || draggedPane() === "nav"}>
        <div class={styles.tabs} data-region>
          <CallStrip />
          <TabBar />
        </div>
      </Show>
      <Show when={own.phase !== "none"}>
        <Suspense>
          <FloatingVideo />
        </Suspense>
      </Show>
      <Show when={isCatchingUp()}>
        <Suspense>
          <CatchUp />
        </Suspense>
      </Show>
      <DialogHost />
      <ProfileHost />
      <EmojiPickerHost />
      <ViewerHost />
      <ModalHost />
    </div>
  );
}

/** A community without any channel that the person can open. */
function Nowhere(props: { guildId: string | null }): JSX.Element {
  const manage = () => props.guildId !== null && mayIn(props.guildId, "MANAGE_CHANNELS");
  return (
    <>
      <Header icon="home" title={props.guildId ? (guilds[props.guildId]?.name ?? "") : serverName()} />
      <Under />
      <div class={styles.empty}>
        <ServerIcon size={56} />
        <h2>{manage() ? shell.empty.title : shell.empty.hidden}</h2>
        <Show when={manage()} fallback={<p class="soft">{shell.empty.ask}</p>}>
          <p class="soft">{shell.empty.create}</p>
          <Button kind="primary" onClick={() => openDialog({ kind: "channel", guildId: props.guildId as string })}>
            {shell.empty.action}
          </Button>
        </Show>
      </div>
    </>
  );
}

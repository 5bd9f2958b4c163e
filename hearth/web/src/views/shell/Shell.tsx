// The main window: communities, channels, the conversation, and what stands beside it.
import { createEffect, createMemo, createSignal, on, type JSX, Match, Show, Suspense, Switch, untrack } from "solid-js";
import { lazy } from "../../ui/loading/lazy.ts";
import { lookForCall } from "../../actions/voice/voice.ts";
import { ChannelType } from "../../core/api/types.ts";
import { parsePlace } from "../../core/guilds/channels/route.ts";
import { isForum, isThread } from "../../core/threads/threads.ts";
import { common } from "../../i18n/common.ts";
import { navigation } from "../../i18n/navigation.ts";
import { shell } from "../../i18n/shell.ts";
import { ModalHost } from "../../parts/bots/ComponentsHost.tsx";
import { ChannelTree } from "../../parts/guilds/channels/ChannelTree.tsx";
import { openDialog, dialog, question } from "../../parts/shell/dialogs.ts";
import { EmojiPickerHost } from "../../parts/messages/pickers/EmojiPickerHost.tsx";
import { GuildHead } from "../../parts/guilds/GuildHead.tsx";
import { Header } from "../../parts/shell/Header.tsx";
import { isSought, lostChannel } from "../../parts/guilds/channels/lostChannel.ts";
import { PrivateList } from "../../parts/messages/dms/PrivateList.tsx";
import { ProfileHost } from "../../parts/users/ProfileHost.tsx";
import { guildPath, Rail } from "../../parts/guilds/Rail.tsx";
import { tellOfRemovals } from "../../parts/guilds/removals.ts";
import { SelfBar } from "../../parts/users/SelfBar.tsx";
import { setSwitching } from "../../parts/shell/keyboard/switcher.ts";
import { EarlySearch } from "../../parts/messages/search/EarlySearch.tsx";
import { showHints, Under } from "../../parts/shell/Under.tsx";
import { ViewerHost } from "../../parts/messages/media/ViewerHost.tsx";
import { channels, isPrivate, isWritten, mayIn, signedName } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { chatting, draggedPane, pane, panel, place, setChatting, setPane, setPanel, setPlace } from "../../store/shell/place.ts";
import { membersOpen, places, setPlaces } from "../../store/shell/prefs.ts";
import { totalMentions } from "../../store/notifications/reads.ts";
import { isAgeGated } from "../../store/moderation/ageGate.ts";
import { search } from "../../store/messages/search.ts";
import { session } from "../../store/users/session.ts";
import { painted, whenSettled } from "../../store/shell/settled.ts";
import { own } from "../../store/voice/voice.ts";
import { backCloses } from "../../ui/back.ts";
import { Button } from "../../ui/Button.tsx";
import { keepFocus } from "../../ui/focus.ts";
import { narrow, tight, touch } from "../../ui/media.ts";
import { navigate, path } from "../../ui/router.ts";
import { Placeholder } from "../../parts/shell/LoadStatus.tsx";
import { Conversations } from "./Conversations.tsx";
import styles from "./Shell.module.css";
import { ServerIcon } from "../../parts/shell/ServerIcon.tsx";
import { serverName } from "../../store/shell/identity.ts";

const loadFriends = () => import("../users/Friends.tsx");
const Friends = lazy(loadFriends);
const loadLost = () => import("../../parts/guilds/channels/Lost.tsx");
const Lost = lazy(loadLost);
const Dialogs = lazy(async () => ({ default: (await import("../../parts/shell/Dialogs.tsx")).Dialogs }));
const Pins = lazy(() => import("../../parts/messages/Pins.tsx"));
const loadSearch = () => import("../../parts/messages/search/Search.tsx");
const Search = lazy(loadSearch);
const Inbox = lazy(() => import("../../parts/notifications/inbox/Inbox.tsx"));
const ThreadPanel = lazy(() => import("../../parts/threads/ThreadPanel.tsx"));
const ThreadList = lazy(() => import("../../parts/threads/ThreadList.tsx"));
const GroupMembers = lazy(() => import("../../parts/messages/dms/GroupMembers.tsx"));
const ThreadMembers = lazy(() => import("../../parts/threads/Members.tsx"));
const loadMembers = () => import("../../parts/guilds/MemberList.tsx");
const MemberList = lazy(loadMembers);
const [membersLoaded, setMembersLoaded] = createSignal(false);
const FloatingVideo = lazy(() => import("../../parts/voice/FloatingVideo.tsx"));
const VoicePanel = lazy(() => import("../../parts/voice/VoicePanel.tsx"));
const Discover = lazy(() => import("../community/discovery/Discover.tsx"));
const EventLink = lazy(() => import("../../parts/community/events/EventLink.tsx"));

// The friends load while the connection is made if they are the first page.
if (/^\/channels\/@me\/?$/.test(path())) loadFriends().catch(() => {});

export default function Shell(): JSX.Element {
  createEffect(() => setPlace(parsePlace(path(), () => !tight())));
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
  const withMembers = () => channel() !== undefined && channel()?.type !== ChannelType.DM;
  /** Narrow screens show the lists of communities and channels only on request. Messages come first. */
  const withNav = () => painted() || !narrow() || !channel();

  // A path without a channel leads to the nearest one, unless the person must read what happened.
  const lost = lostChannel(channel, (at) => {
    const next = guilds[at] ? guildPath(at) : "/channels/@me";
    if (at === "@me" && !place().channel) return;
    if (next !== path()) navigate(next, { replace: true });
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
        if (before?.[0] !== id) setChatting(false);
        const one = id ? channels[id] : undefined;
        if (one && isPrivate(one) && connection === "ready") lookForCall(one.id);
      },
    ),
  );
  createEffect(
    on(
      () => place().channel,
      () => setPanel((was) => (was === "inbox" || (was === "search" && search.scope === searchScope()) ? was : "none")),
    ),
  );
  createEffect(() => {
    const one = channel();
    const name = one ? signedName(one) : guild() ? guild()?.name : path() === "/discover" ? shell.discover : shell.friends;
    const count = totalMentions();
    document.title = `${count ? `(${count}) ` : ""}${name} · ${serverName()}`;
  });

  // Ctrl F must find the search box at once, and what takes the place of a channel must not blink.
  whenSettled(() => Promise.all([loadSearch(), loadFriends(), loadLost()]));
  whenSettled(async () => tight() || ThreadPanel.preload());
  whenSettled(showHints);
  whenSettled(() => import("../../parts/messages/share/arrivals.ts").then((arrivals) => arrivals.askForPlace()));
  // The member list follows the first messages, also without a server. After a failure it waits for a connection.
  const showMembers = () => loadMembers().then(() => setMembersLoaded(true));
  createEffect(() => painted() && showMembers().catch(() => {}));
  whenSettled(showMembers);
  tellOfRemovals();

  backCloses(() => pane() !== "none", () => setPane("none"));
  backCloses(() => panel() !== "none" && (narrow() || touch()), () => setPanel("none"));
  let root!: HTMLDivElement;
  const [swipes, setSwipes] = createSignal<typeof import("./swipes.ts")>();
  const loadSwipes = async () => navigator.maxTouchPoints > 0 && setSwipes(await import("./swipes.ts"));
  createEffect(() => painted() && loadSwipes().catch(() => {}));
  whenSettled(loadSwipes);
  createEffect(() => swipes()?.enableSwipes(root));

  return (
    <div
      ref={root}
      class={styles.shell}
      data-pane={draggedPane() ?? pane()}
      data-members={membersOpen() && !sideThread() && !chatting() && withMembers() && panel() === "none" ? "open" : undefined}
      data-split={sideThread() && ""}
      data-panel={panel() !== "none" || undefined}
    >
      <Show when={draggedPane() || pane() !== "none"}>
        <button type="button" class={styles.shade} aria-label={common.close} onClick={() => setPane("none")} />
      </Show>
      <div class={styles.nav}>
        <div class={styles.rail} data-region>
          <Show when={withNav()}>
            <Rail onAdd={() => openDialog({ kind: "add" })} />
          </Show>
        </div>
        <div class={styles.side}>
          <Show
            when={guild()}
            fallback={
              <>
                <header class={styles.head}>
                  <ServerIcon size={22} />
                  <span class="cut">{serverName()}</span>
                </header>
                <SwitcherButton />
                <div class={styles.list} data-region>
                  <Show when={withNav()}>
                    <PrivateList />
                  </Show>
                </div>
              </>
            }
          >
            {(one) => (
              <>
                <GuildHead guild={one()} />
                <SwitcherButton />
                <div class={styles.list} data-region>
                  <Show when={withNav()}>
                    <ChannelTree guildId={one().id} />
                  </Show>
                </div>
              </>
            )}
          </Show>
          <div ref={keepFocus} data-region>
            <Show when={own.phase !== "none"}>
              <Suspense>
                <VoicePanel />
              </Suspense>
            </Show>
            <Show when={withNav()}>
              <SelfBar />
            </Show>
          </div>
        </div>
      </div>
      <main class={styles.main}>
        <Conversations channel={channel()} />
        <Switch fallback={<Nowhere guildId={guildId()} />}>
          <Match when={channel()}>{null}</Match>
          <Match when={isSought()}>
            <Header icon="home" title={guild()?.name ?? serverName()} />
            <Under />
          </Match>
          <Match when={lost()} keyed>
            {(one) => (
              <>
                <Header icon="home" title={guild()?.name ?? serverName()} />
                <Under />
                <Suspense>
                  <Lost channelId={one.channelId} guildId={guildId()} seen={one.seen} />
                </Suspense>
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
          <div class={styles.members} data-region>
            <Show when={membersLoaded()}>
              <Suspense>{isThread(one()) ? <ThreadMembers thread={one()} /> : isPrivate(one()) ? <GroupMembers group={one()} /> : <MemberList channel={one()} />}</Suspense>
            </Show>
          </div>
        )}
      </Show>
      <Show when={panel() === "inbox"}>
        <div class={styles.panel} data-region>
          <Suspense fallback={<Placeholder />}>
            <Inbox />
          </Suspense>
        </div>
      </Show>
      <Show when={panel() === "pins" && channel()}>
        {(one) => (
          <div class={styles.panel} data-region>
            <Suspense fallback={<Placeholder />}>
              <Pins channel={one()} />
            </Suspense>
          </div>
        )}
      </Show>
      <Show when={panel() === "threads" && channel()} keyed>
        {(one) => (
          <div class={styles.panel} data-region>
            <Suspense fallback={<Placeholder />}>
              <ThreadList channel={one} />
            </Suspense>
          </div>
        )}
      </Show>
      <Show when={panel() === "search" && channel()}>
        {(one) => (
          <div class={styles.panel} data-region>
            <Suspense fallback={<EarlySearch />}>
              <Search channel={one()} />
            </Suspense>
          </div>
        )}
      </Show>
      <Show when={own.phase !== "none"}>
        <Suspense>
          <FloatingVideo />
        </Suspense>
      </Show>
      <Show when={painted() || dialog() || question()}>
        <Suspense>
          <Dialogs />
        </Suspense>
      </Show>
      <ProfileHost />
      <EmojiPickerHost />
      <ViewerHost />
      <ModalHost />
    </div>
  );
}

/** Opens the quick switcher on phones, whose header has no room for it. */
function SwitcherButton(): JSX.Element {
  return (
    <Show when={narrow() && touch()}>
      <Button class={styles.switcher} icon="search" onClick={() => setSwitching(true)}>
        {navigation.findConversation}
      </Button>
    </Show>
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

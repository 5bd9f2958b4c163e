// The bar above the conversation: its name and topic, and buttons for calls, pins, members and search.
import { createMemo, type JSX, Show } from "solid-js";
import { call } from "../../actions/voice/voice.ts";
import { hasThreads, isForum, isThread } from "../../core/threads/threads.ts";
import { type Channel, ChannelType } from "../../core/api/types.ts";
import { call as callText } from "../../i18n/call.ts";
import { messages } from "../../i18n/messages.ts";
import { people } from "../../i18n/people.ts";
import { shell } from "../../i18n/shell.ts";
import { threadLinks } from "../../i18n/threadLinks.ts";
import { channels, isPrivate, isVoice, may, signedName } from "../../store/guilds/channels.ts";
import { chatting, pane, panel, place, setChatting, setPane, setPanel } from "../../store/shell/place.ts";
import { shortcut } from "../../store/shell/keys.ts";
import { membersOpen, setMembersOpen } from "../../store/shell/prefs.ts";
import { homeCount } from "../../store/notifications/counts.ts";
import { calls, own } from "../../store/voice/voice.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { Icon, type IconName } from "../../ui/Icon.tsx";
import { titleIcon } from "../guilds/channels/ChannelTree.tsx";
import { openDialog } from "./dialogs.ts";
import { PrivateFace } from "../users/Face.tsx";
import { keysFor } from "./keyboard/keyWords.ts";
import styles from "./Header.module.css";
import { HeaderMenu } from "./HeaderMenu.tsx";
import { narrow, tight, touch } from "../../ui/media.ts";
import { followWith, returnTo } from "../../ui/router.ts";
import { TitleWithTopic } from "../messages/markup/Topic.tsx";
import { openSwitcher } from "./keyboard/switcher.ts";
import { attempt } from "../../ui/toast.tsx";
import { closeThread } from "../threads/navigation.ts";
import { isAgeGated } from "../../store/moderation/ageGate.ts";
import { showProfile } from "../users/profile.ts";
import { startVideoCall } from "../voice/showCall.ts";
import { openHome } from "./home.ts";
import { Badge } from "../../ui/Badge.tsx";
import { guilds } from "../../store/guilds/guilds.ts";

const text = shell.header;

/** A thread's parent comes back as the user left it. */
const followUp = followWith((to) => returnTo(({ path, cover }) => path === to && !cover, to));

export function toggleMembers(): void {
  if (tight()) setPane(pane() === "members" ? "none" : "members");
  else {
    setMembersOpen(panel() !== "none" || chatting() || Boolean(place().thread) || !membersOpen());
    if (place().thread) closeThread();
    setChatting(false);
  }
  setPanel("none");
}

export function Header(props: { title: string; channel?: Channel; icon?: IconName }): JSX.Element {
  const personal = () => (props.channel && isPrivate(props.channel) ? props.channel : undefined);
  const askToFollow = () => props.channel && openDialog({ kind: "follow", channelId: props.channel.id });
  const parentChannel = () => isThread(props.channel) && channels[props.channel?.parent_id ?? ""];
  const mentions = createMemo(() => (narrow() ? homeCount() : 0));
  const communityName = () => (narrow() ? guilds[props.channel?.guild_id ?? ""]?.name : undefined);
  const title = () => (
    <div class={styles.title}>
      <h1 class="cut">{props.title}</h1>
      <Show when={communityName()}>
        <p class="cut">{communityName()}</p>
      </Show>
    </div>
  );
  return (
    <header class={styles.header}>
      <Show when={narrow() && !parentChannel()}>
        <button type="button" class={styles.menu} aria-label={mentions() ? text.openMentions({ count: mentions() }) : text.open} onClick={openHome}>
          <Icon name="back" />
          <Badge count={mentions()} class={styles.count} />
        </button>
      </Show>
      <Show when={parentChannel()}>
        {(parent) => (
          <a class={styles.parent} href={`/channels/${parent().guild_id}/${parent().id}`} aria-label={threadLinks.back({ channel: signedName(parent()) })} onClick={followUp}>
            <Icon name="back" size={18} />
            <span class={`cut ${styles.wide}`}>{signedName(parent())}</span>
          </a>
        )}
      </Show>
      <Show when={personal()} fallback={<Icon name={props.icon ?? (props.channel ? titleIcon(props.channel) : "people")} class={styles.icon} />}>
        {(channel) => <PrivateFace channel={channel()} size={24} />}
      </Show>
      <Show when={props.channel && !isForum(props.channel) && !isAgeGated(props.channel.id) && props.channel.topic} fallback={title()}>
        {(topic) => <TitleWithTopic title={props.title} communityName={communityName()} topic={topic()} guildId={props.channel?.guild_id} />}
      </Show>
      <span class="grow" />
      <Show when={props.channel}>
        {(channel) => (
          <>
            <Show when={isPrivate(channel()) && may(channel(), "CONNECT") && own.channelId !== channel().id}>
              <IconButton icon="phone" label={calls[channel().id] ? text.joinCall : text.call} onClick={() => void attempt(() => call(channel(), !calls[channel().id]))} />
              <IconButton class={styles.wide} icon="camera" label={calls[channel().id] ? text.joinVideo : text.video} onClick={() => startVideoCall(channel())} />
            </Show>
            <Show when={channel().type === ChannelType.ANNOUNCEMENT && !(touch() && narrow())}>
              <Show when={narrow()} fallback={<Button onClick={askToFollow}>{messages.follow}</Button>}>
                <IconButton icon="megaphone" label={messages.follow} onClick={askToFollow} />
              </Show>
            </Show>
            <Show when={isVoice(channel())}>
              <IconButton icon="chat" label={chatting() ? (narrow() ? text.room : callText.hideChat) : text.chat} pressed={chatting()} onClick={() => setChatting(!chatting())} />
            </Show>
            <Show when={hasThreads(channel())}>
              <IconButton class={styles.go} icon="thread" label={threadLinks.list} pressed={panel() === "threads"} onClick={() => setPanel(panel() === "threads" ? "none" : "threads")} />
            </Show>
            <IconButton class={styles.wide} icon="bell" label={shell.notifications} onClick={() => openDialog({ kind: "notify", guildId: channel().guild_id, channelId: channel().id })} />
            <Show when={!isForum(channel())}>
              <IconButton class={isVoice(channel()) && !chatting() ? styles.wide : styles.go} icon="pin" label={text.pins} pressed={panel() === "pins"} onClick={() => setPanel(panel() === "pins" ? "none" : "pins")} />
            </Show>
          </>
        )}
      </Show>
      <Show when={!narrow()}>
        <IconButton icon="at" label={text.inbox} pressed={panel() === "inbox"} onClick={() => setPanel(panel() === "inbox" ? "none" : "inbox")} />
      </Show>
      <IconButton class={styles.go} icon="bolt" label={shortcut("go") ? text.go({ keys: keysFor("go") }) : text.goPlain} onClick={openSwitcher} />
      <Show when={personal()}>
        {(channel) => <IconButton class={styles.wide} icon="userAdd" label={people.group.add} onClick={() => openDialog({ kind: "people", channelId: channel().id })} />}
      </Show>
      <Show when={personal()?.type === ChannelType.GROUP_DM && personal()}>
        {(group) => <IconButton class={styles.go} icon="gear" label={text.group} onClick={() => openDialog({ kind: "group", channelId: group().id })} />}
      </Show>
      <Show when={props.channel?.type === ChannelType.DM && props.channel.recipient_ids?.[0]}>
        {(id) => <IconButton class={styles.wide} icon="user" label={text.profile} onClick={(event) => showProfile(id(), undefined, event.currentTarget)} />}
      </Show>
      <Show when={props.channel && props.channel.type !== ChannelType.DM}>
        <IconButton icon="people" label={text.members} class={personal() ? styles.wide : styles.people} pressed={tight() ? pane() === "members" : membersOpen() && !place().thread && !chatting() && panel() === "none"} onClick={toggleMembers} />
      </Show>
      <button type="button" class={styles.find} data-find data-tip={shortcut("search") ? text.searchTip({ keys: keysFor("search") }) : text.searchLabel} aria-label={text.searchLabel} aria-pressed={panel() === "search"} onClick={() => setPanel(panel() === "search" ? "none" : "search")}>
        <Icon name="search" size={tight() ? 20 : 18} />
        <span>{text.search}</span>
      </button>
      <Show when={touch() && narrow() && props.channel}>{(channel) => <HeaderMenu channel={channel()} />}</Show>
    </header>
  );
}

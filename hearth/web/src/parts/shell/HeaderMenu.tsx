// The menu at the end of the header on phones, with the commands that have no room beside the title.
import { createSignal, type JSX, Show } from "solid-js";
import { hasThreads, isForum } from "../../core/threads/threads.ts";
import { type Channel, ChannelType } from "../../core/api/types.ts";
import { messages } from "../../i18n/messages.ts";
import { people } from "../../i18n/people.ts";
import { shell } from "../../i18n/shell.ts";
import { threadLinks } from "../../i18n/threadLinks.ts";
import { isPrivate, may } from "../../store/guilds/channels.ts";
import { setPane, setPanel } from "../../store/shell/place.ts";
import { IconButton } from "../../ui/Button.tsx";
import { below, Menu, type MenuItem, type Spot } from "../../ui/Menu.tsx";
import { openDialog } from "./dialogs.ts";
import { calls, own } from "../../store/voice/voice.ts";
import { showProfile } from "../users/profile.ts";
import { startVideoCall } from "../voice/showCall.ts";

const text = shell.header;

export function HeaderMenu(props: { channel: Channel }): JSX.Element {
  const [at, setAt] = createSignal<Spot | null>(null);
  let button!: HTMLButtonElement;
  const items = (): MenuItem[] => {
    const { id: channelId, guild_id: guildId, type } = props.channel;
    const all: MenuItem[] = [
      { text: text.pins, icon: "pin", run: () => setPanel("pins") },
      { text: shell.notifications, icon: "bell", run: () => openDialog({ kind: "notify", guildId, channelId }) },
    ];
    if (isForum(props.channel)) all.shift();
    if (hasThreads(props.channel)) all.push({ text: threadLinks.list, icon: "thread", run: () => setPanel("threads") });
    if (type === ChannelType.ANNOUNCEMENT) all.push({ text: messages.follow, icon: "megaphone", run: () => openDialog({ kind: "follow", channelId }) });
    if (isPrivate(props.channel)) all.push({ text: people.group.add, icon: "userAdd", run: () => openDialog({ kind: "people", channelId }) });
    if (type === ChannelType.GROUP_DM) all.push({ text: text.group, icon: "gear", run: () => openDialog({ kind: "group", channelId }) });
    if (type === ChannelType.GROUP_DM) all.unshift({ text: text.members, icon: "people", run: () => setPane("members") });
    const recipientId = type === ChannelType.DM && props.channel.recipient_ids?.[0];
    if (recipientId) all.unshift({ text: text.profile, icon: "user", run: () => showProfile(recipientId, undefined, button) });
    if (isPrivate(props.channel) && may(props.channel, "CONNECT") && own.channelId !== channelId) {
      all.unshift({ text: calls[channelId] ? text.joinVideo : text.video, icon: "camera", run: () => startVideoCall(props.channel) });
    }
    return all;
  };
  return (
    <>
      <IconButton ref={button} icon="dots" label={text.more} aria-haspopup="menu" aria-expanded={at() !== null} onClick={(event) => setAt(below(event.currentTarget, true))} />
      <Show when={at()}>{(spot) => <Menu label={text.more} at={spot()} items={items()} onClose={() => setAt(null)} />}</Show>
    </>
  );
}

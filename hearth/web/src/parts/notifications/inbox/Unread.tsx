// Channels with unread messages, each with its newest one.
import { createMemo, createSignal, For, type JSX, onCleanup, Show } from "solid-js";
import { createResource } from "../../../ui/loading/resource.ts";
import { countAfter, newest, read, unread } from "../../../actions/messages/messages.ts";
import { iconUrl } from "../../../core/api/cdn.ts";
import { compare } from "../../../core/api/snowflake.ts";
import type { Channel } from "../../../core/api/types.ts";
import { later } from "../../../i18n/later.ts";
import { channels, isVoice } from "../../../store/guilds/channels.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { lastRead, mentionsIn } from "../../../store/notifications/reads.ts";
import { Avatar } from "../../../ui/Avatar.tsx";
import { Badge } from "../../../ui/Badge.tsx";
import { Button } from "../../../ui/Button.tsx";
import { calm, loaded } from "../../../ui/loaded.ts";
import { navigate } from "../../../ui/router.ts";
import { keepFresh } from "../../messages/keepFresh.ts";
import { Nothing } from "../../shell/Panel.tsx";
import { PrivateFace } from "../../users/Face.tsx";
import styles from "./Inbox.module.css";
import { channelPath, CLEAR_KEY, Excerpt, Row, Rows } from "./Row.tsx";
import { unreadChannels, whereIs } from "./unreadChannels.ts";
import { createUndo } from "./undo.tsx";
import { LoadError } from "../../../ui/loading/LoadError.tsx";
import { catchUp } from "../../../i18n/catchUp.ts";
import { setCatchingUp } from "../../../store/notifications/catchUp.ts";

const text = later.inbox;

/** Pause between two loads of a preview, while messages arrive. */
const AGAIN_MS = 2000;

export function Unread(): JSX.Element {
  const ids = createMemo(() => unreadChannels().map((one) => one.id));
  const { offerUndo, UndoBar } = createUndo();
  function markRead(channel: Channel): void {
    const first = { id: String(BigInt(lastRead(channel)) + 1n), channel_id: channel.id };
    read(channel.id);
    offerUndo(() => unread(first));
  }
  return (
    <>
      <Rows label={text.unread} clearsFirst>
        <Show when={ids().length}>
          <Button kind="primary" icon="bolt" onClick={() => setCatchingUp(true)}>
            {catchUp.title}
          </Button>
          <p class={`soft small ${styles.hint}`}>{text.keys({ key: <kbd>{CLEAR_KEY.toUpperCase()}</kbd> })}</p>
        </Show>
        <For each={ids()} fallback={<Nothing icon="check">{text.noUnread}</Nothing>}>
          {(id) => <Show when={channels[id]}>{(channel) => <ChannelRow channel={channel()} onClear={() => markRead(channel())} />}</Show>}
        </For>
      </Rows>
      <UndoBar />
    </>
  );
}

/** One channel. Its preview is loaded when it comes into view, and again after new messages. */
function ChannelRow(props: { channel: Channel; onClear: () => void }): JSX.Element {
  const { id } = props.channel;
  const [seen, setSeen] = createSignal(false);
  const sight = new IntersectionObserver((all) => all.some((one) => one.isIntersecting) && setSeen(true));
  onCleanup(() => sight.disconnect());
  const last = calm(() => props.channel.last_message_id, AGAIN_MS);
  const [found, { refetch }] = createResource(
    () => seen() && ([lastRead(props.channel), last()] as const),
    async ([after]) => {
      const [messages, total] = await Promise.all([newest(id, 1), countAfter(id, after)]);
      return { total, messages: messages.filter((one) => compare(one.id, after) > 0) };
    },
  );
  keepFresh(() => loaded(found)?.messages, refetch, (name, d) => name.startsWith("MESSAGE_DELETE") && d.channel_id === id);
  // A voice channel shows its chat only for a link to a message.
  const href = () => (isVoice(props.channel) ? `${channelPath(id)}/${props.channel.last_message_id}` : channelPath(id));
  // Only mentions in communities have a badge here, because the Inbox tab counts only those.
  const face = (
    <Show when={guilds[props.channel.guild_id ?? ""]} fallback={<PrivateFace channel={props.channel} size={40} status={false} />}>
      {(guild) => (
        <>
          <Avatar id={guild().id} name={guild().name} src={iconUrl(guild())} size={40} square />
          <Badge count={mentionsIn(props.channel)} class={styles.count} />
        </>
      )}
    </Show>
  );
  return (
    <Row
      ref={(row) => sight.observe(row)}
      title={whereIs(id)}
      face={face}
      messageId={props.channel.last_message_id}
      isUnread
      link={{ href: href(), open: () => navigate(href()) }}
      clear={{ label: text.read, icon: "check", run: () => props.onClear() }}
      footer={<LoadError of={found} />}
    >
      <For each={loaded(found)?.messages}>{(message) => <Excerpt message={message} />}</For>
      <Show when={loaded(found)?.total}>
        {(one) => <span class={styles.note}>{(one().capped ? text.more : text.count)({ count: one().count })}</span>}
      </Show>
    </Row>
  );
}

// Channels with unread messages, each with its newest one.
import { createMemo, type JSX, Show } from "solid-js";
import { followPreview } from "../../../actions/messages/previews.ts";
import type { Channel } from "../../../core/api/types.ts";
import { isForum } from "../../../core/threads/threads.ts";
import { catchUp } from "../../../i18n/catchUp.ts";
import { later } from "../../../i18n/later.ts";
import { channels, isVoice } from "../../../store/guilds/channels.ts";
import { totals } from "../../../store/messages/previews.ts";
import { setCatchingUp } from "../../../store/notifications/catchUp.ts";
import { lastRead, mentionsIn } from "../../../store/notifications/reads.ts";
import { channelsWithNews } from "../../../store/notifications/unreadList.ts";
import { Badge } from "../../../ui/Badge.tsx";
import { Button } from "../../../ui/Button.tsx";
import { navigate } from "../../../ui/router.ts";
import { ConversationFace } from "../../home/ConversationFace.tsx";
import { Nothing } from "../../shell/Panel.tsx";
import { markAsRead } from "../reading.ts";
import styles from "./Inbox.module.css";
import { channelPath, CLEAR_KEY, Excerpt, Row, Rows } from "./Row.tsx";
import { unreadTimelines, whereIs } from "./unreadChannels.ts";

const text = later.inbox;

export function Unread(): JSX.Element {
  const ids = createMemo(() => channelsWithNews().map((one) => one.id));
  return (
    <Rows label={text.unread} clearsFirst ids={ids()} row={(id) => <Show when={channels[id]} keyed>{(channel) => <ChannelRow channel={channel} />}</Show>}>
      <Show when={ids().length} fallback={<Nothing icon="check">{text.noUnread}</Nothing>}>
        <Show when={unreadTimelines().length}>
          <Button kind="primary" icon="bolt" onClick={() => setCatchingUp(true)}>
            {catchUp.title}
          </Button>
        </Show>
        <p class={`soft small ${styles.hint}`}>{text.keys({ key: <kbd>{CLEAR_KEY.toUpperCase()}</kbd> })}</p>
      </Show>
    </Rows>
  );
}

function ChannelRow(props: { channel: Channel }): JSX.Element {
  const { channel } = props;
  const { id } = channel;
  const newest = isForum(channel) ? () => undefined : followPreview(channel, () => lastRead(channel));
  // A voice channel shows its chat only for a link to a message.
  const href = () => (isVoice(channel) ? `${channelPath(id)}/${channel.last_message_id}` : channelPath(id));
  const face = (
    <>
      <ConversationFace channel={channel} size={40} status={false} />
      {/* The Inbox tab counts only mentions in communities. */}
      <Badge count={channel.guild_id ? mentionsIn(channel) : 0} class={styles.count} />
    </>
  );
  return (
    <Row
      id={id}
      title={whereIs(id)}
      face={face}
      messageId={channel.last_message_id}
      isUnread
      link={{ href: href(), open: () => navigate(href()) }}
      clear={{ label: text.read, icon: "check", run: () => markAsRead([channel]) }}
    >
      <Show when={newest()} keyed>
        {(message) => <Excerpt message={message} />}
      </Show>
      <Show when={isForum(channel)}>
        <span class={styles.note}>{text.newPosts}</span>
      </Show>
      <Show when={totals[id]?.count ? totals[id] : undefined}>
        {(total) => <span class={styles.note}>{(total().capped ? text.more : text.count)({ count: total().count })}</span>}
      </Show>
    </Row>
  );
}

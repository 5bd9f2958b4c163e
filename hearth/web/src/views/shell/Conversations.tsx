// The conversation in the main window: its header, its messages and its composer.
import { createEffect, createMemo, type JSX, on, Show, Suspense } from "solid-js";
import type { Channel, Id } from "../../core/api/types.ts";
import { isForum, isThread } from "../../core/threads/threads.ts";
import { trackActiveConversation } from "../../parts/messages/composer/active.ts";
import { Composer } from "../../parts/messages/composer/Composer.tsx";
import { AgeGate } from "../../parts/moderation/AgeGate.tsx";
import { Timeline } from "../../parts/messages/timeline/Timeline.tsx";
import { RetentionNotice } from "../../parts/moderation/retention/RetentionNotice.tsx";
import { focusOnArrival, revealSelectedRows } from "../../parts/shell/keyboard/focus.ts";
import { Header } from "../../parts/shell/Header.tsx";
import { Placeholder } from "../../parts/shell/LoadStatus.tsx";
import { Under } from "../../parts/shell/Under.tsx";
import { channelName, channels, hasMessageAccess, isPrivate, isVoice, isWritten, may } from "../../store/guilds/channels.ts";
import { isAgeGated } from "../../store/moderation/ageGate.ts";
import { isCatchingUp } from "../../store/notifications/catchUp.ts";
import { chatting, pane } from "../../store/shell/place.ts";
import { noteVisit } from "../../store/shell/prefs.ts";
import { calls, own } from "../../store/voice/voice.ts";
import { keepAlive } from "../../ui/keepAlive.tsx";
import { lazy } from "../../ui/loading/lazy.ts";
import { narrow } from "../../ui/media.ts";
import styles from "./Conversations.module.css";
import { EncryptionHint } from "../../parts/e2ee/EncryptionHint.tsx";
import { isLockedOut } from "../../store/e2ee/conversations.ts";

const Forum = lazy(() => import("../../parts/threads/forum/Forum.tsx"));
const ThreadBar = lazy(() => import("../../parts/threads/ThreadBar.tsx"));
const Room = lazy(() => import("../../parts/voice/room/Room.tsx"));
const VoiceChannel = lazy(() => import("../../parts/voice/VoiceChannel.tsx"));

/** How many timelines stay mounted, including the shown one. */
const MAX_TIMELINES = 5;

const isChat = (channel: Channel) => isWritten(channel) && !isVoice(channel);

/** Catching up shows the same channels, and each can have only one timeline and one composer. */
export function Conversations(props: { channel: Channel | undefined }): JSX.Element {
  return (
    <Show when={!isCatchingUp()}>
      <OpenConversation channel={props.channel} />
    </Show>
  );
}

function OpenConversation(props: { channel: Channel | undefined }): JSX.Element {
  const openId = createMemo(() => props.channel?.id);
  const gated = createMemo(() => props.channel && (isAgeGated(props.channel.id) || isLockedOut(props.channel.id)));
  createEffect(on(openId, (id) => id && noteVisit(id)));
  createEffect(on([openId, gated, chatting], ([id]) => id && queueMicrotask(focusOnArrival)));
  createEffect(on([openId, pane], () => (!narrow() || pane() === "nav") && revealSelectedRows()));
  trackActiveConversation();

  // The parts below can still ask for the channel while they close.
  const last = createMemo<Channel | undefined>((previous) => props.channel ?? previous);
  const channel = () => last() as Channel;
  const timelineId = createMemo(() => (props.channel && isChat(props.channel) && !gated() ? openId() : undefined));
  const timelines = keepAlive({
    shown: timelineId,
    limit: MAX_TIMELINES,
    canKeep: (id) =>
      hasMessageAccess(channels[id]) && may(channels[id], "READ_MESSAGE_HISTORY") && !isAgeGated(id) && !isLockedOut(id),
    render: (id) => <Messages id={id} />,
  });

  // The timelines stay in the document behind other pages too, or they would lose their layout.
  return (
    <div class={openId() ? styles.conversation : styles.unused} data-conversation>
      <Show when={openId()}>
        <Header title={channelName(channel())} channel={channel()} />
        <Under
          bar={
            <Show when={openId()} keyed>
              {(id) => <Bar id={id} />}
            </Show>
          }
        >
          <Show when={openId()} keyed>
            {(id) => (
              <>
                <RetentionNotice channelId={id} />
                <EncryptionHint channelId={id} />
              </>
            )}
          </Show>
        </Under>
      </Show>
      <div class={timelineId() ? styles.timeline : styles.unused} data-region={timelineId() && ""}>
        <Show when={timelineId()} keyed>
          {(id) => <Call id={id} />}
        </Show>
        {timelines}
      </div>
      <Show when={openId()} keyed>
        {(id) => <Content id={id} />}
      </Show>
    </div>
  );
}

/** Follow a channel that exists now. The result outlasts its deletion. */
function followChannel(id: Id): () => Channel {
  const initial = channels[id] as Channel;
  return () => channels[id] ?? initial;
}

function Bar(props: { id: Id }): JSX.Element {
  const channel = followChannel(props.id);
  return <>{isThread(channel()) && <ThreadBar thread={channel()} />}</>;
}

function Call(props: { id: Id }): JSX.Element {
  const channel = followChannel(props.id);
  return (
    <Show when={isPrivate(channel()) && (calls[props.id] || own.channelId === props.id)}>
      <Suspense>
        <Room channel={channel()} strip />
      </Suspense>
    </Show>
  );
}

function Messages(props: { id: Id }): JSX.Element {
  const channel = followChannel(props.id);
  return <Timeline channel={channel()} name={channelName(channel())} />;
}

/** The composer below a timeline, or whatever a channel shows instead of both. */
function Content(props: { id: Id }): JSX.Element {
  const channel = followChannel(props.id);
  return (
    <AgeGate channel={channel()}>
      <Show
        when={isChat(channel())}
        fallback={
          <div class={styles.room} data-fills data-region={isForum(channel()) || undefined}>
            <Suspense fallback={<Placeholder />}>
              {isForum(channel()) ? <Forum forum={channel()} /> : <VoiceChannel channel={channel()} />}
            </Suspense>
          </div>
        }
      >
        <div
          data-region
          data-fills={isLockedOut(props.id) || undefined}
          classList={{ [styles.locked as string]: isLockedOut(props.id) }}
        >
          <Composer channel={channel()} name={channelName(channel())} />
        </div>
      </Show>
    </AgeGate>
  );
}

// The conversation in the main window: its header, its messages and its composer.
import { createEffect, createMemo, type JSX, on, Show, Suspense } from "solid-js";
import type { Channel } from "../../core/api/types.ts";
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
import { channelName, channels, isPrivate, isVoice, isWritten } from "../../store/guilds/channels.ts";
import { isAgeGated } from "../../store/moderation/ageGate.ts";
import { chatting, pane } from "../../store/shell/place.ts";
import { noteVisit } from "../../store/shell/prefs.ts";
import { calls, own } from "../../store/voice/voice.ts";
import { lazy } from "../../ui/loading/lazy.ts";
import { narrow } from "../../ui/media.ts";
import styles from "./Conversations.module.css";

const Forum = lazy(() => import("../../parts/threads/forum/Forum.tsx"));
const ThreadBar = lazy(() => import("../../parts/threads/ThreadBar.tsx"));
const Room = lazy(() => import("../../parts/voice/room/Room.tsx"));
const VoiceChannel = lazy(() => import("../../parts/voice/VoiceChannel.tsx"));

export function Conversations(props: { channel: Channel | undefined }): JSX.Element {
  const openId = createMemo(() => props.channel?.id);
  const gated = createMemo(() => isAgeGated(openId() ?? ""));
  createEffect(on(openId, (id) => id && noteVisit(id)));
  createEffect(on([openId, gated, chatting], ([id]) => id && queueMicrotask(focusOnArrival)));
  createEffect(on([openId, pane], () => (!narrow() || pane() === "nav") && revealSelectedRows()));
  trackActiveConversation();
  return (
    <Show when={openId()} keyed>
      {(id) => <Conversation channel={channels[id] as Channel} />}
    </Show>
  );
}

function Conversation(props: { channel: Channel }): JSX.Element {
  const initial = props.channel;
  const id = initial.id;
  const one = () => channels[id] ?? initial;
  return (
    <div class={styles.conversation} data-conversation>
      <Header title={channelName(one())} channel={one()} />
      <Under>
        {isThread(one()) && <ThreadBar thread={one()} />}
        <RetentionNotice channelId={id} />
      </Under>
      <AgeGate channel={one()}>
        <Show
          when={isWritten(one()) && !isVoice(one())}
          fallback={
            <div class={styles.room} data-fills data-region={isForum(one()) || undefined}>
              <Suspense fallback={<Placeholder />}>
                {isForum(one()) ? <Forum forum={one()} /> : <VoiceChannel channel={one()} />}
              </Suspense>
            </div>
          }
        >
          <div class={styles.timeline} data-region>
            <Show when={isPrivate(one()) && (calls[id] || own.channelId === id)}>
              <Suspense>
                <Room channel={one()} strip />
              </Suspense>
            </Show>
            <Timeline channel={one()} name={channelName(one())} />
          </div>
          <div data-region>
            <Composer channel={one()} name={channelName(one())} />
          </div>
        </Show>
      </AgeGate>
    </div>
  );
}

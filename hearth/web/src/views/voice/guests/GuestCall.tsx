// A guest's window: the call and its chat.
import { createEffect, type JSX, on, onMount, Show, Suspense } from "solid-js";
import { isBrowserLoggedOut, leaveVisit, visit } from "../../../actions/voice/guests/visit.ts";
import { join } from "../../../actions/voice/voice.ts";
import type { Channel } from "../../../core/api/types.ts";
import { call } from "../../../i18n/call.ts";
import { guests as text } from "../../../i18n/guests.ts";
import { shell } from "../../../i18n/shell.ts";
import { trackActiveConversation } from "../../../parts/messages/composer/active.ts";
import { ViewerHost } from "../../../parts/messages/media/ViewerHost.tsx";
import { EmojiPickerHost } from "../../../parts/messages/pickers/EmojiPickerHost.tsx";
import { Connection } from "../../../parts/shell/Connection.tsx";
import { DialogHost } from "../../../parts/shell/DialogHost.tsx";
import { Placeholder } from "../../../parts/shell/LoadStatus.tsx";
import { ProfileHost } from "../../../parts/users/ProfileHost.tsx";
import { isInPocket } from "../../../parts/voice/pocket.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { isNewIn } from "../../../store/notifications/reads.ts";
import { chatting, setChatting, setPlace } from "../../../store/shell/place.ts";
import { session } from "../../../store/users/session.ts";
import { own } from "../../../store/voice/voice.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { lazy } from "../../../ui/loading/lazy.ts";
import { narrow } from "../../../ui/media.ts";
import styles from "./Guest.module.css";

const VoiceChannel = lazy(() => import("../../../parts/voice/VoiceChannel.tsx"));
const VoiceStrip = lazy(() => import("../../../parts/voice/VoiceStrip.tsx"));
const CallLayer = lazy(() => import("../../../parts/voice/CallLayer.tsx"));
const PocketMode = lazy(() => import("../../../parts/voice/PocketMode.tsx"));

export function GuestCall(props: { channel: Channel; onStay: () => void }): JSX.Element {
  const { id, guild_id: guildId = "" } = props.channel;
  const hasNews = () => !chatting() && isNewIn(props.channel, props.channel.last_message_id);
  const chatLabel = () => (!chatting() ? shell.header.chat : narrow() ? shell.header.room : call.hideChat);
  setPlace({ guild: guildId, channel: id, message: null });
  trackActiveConversation();
  onMount(() => {
    if (!narrow()) setChatting(true);
    join(props.channel);
  });
  // Whichever button hangs up also ends the visit.
  createEffect(
    on(
      () => own.phase,
      (phase, before) => phase === "none" && before && session.phase === "in" && leaveVisit("left"),
    ),
  );
  createEffect(() => (document.title = `${props.channel.name} · ${guilds[guildId]?.name}`));
  return (
    <main class={styles.window} data-conversation>
      <header class={styles.header}>
        <div class="grow">
          <h1 class="cut">{props.channel.name}</h1>
          <p class="cut soft small">{guilds[guildId]?.name}</p>
        </div>
        <Show when={visit()?.canRegister && isBrowserLoggedOut()}>
          <Button aria-haspopup="dialog" onClick={props.onStay}>
            {text.stay.title}
          </Button>
        </Show>
        <IconButton
          icon={chatting() && narrow() ? "close" : "chat"}
          label={chatLabel()}
          pressed={chatting()}
          data-news={hasNews() || undefined}
          onClick={() => setChatting(!chatting())}
        />
      </header>
      <div>
        <Suspense>
          <Show when={own.phase !== "none"}>
            <VoiceStrip />
            <CallLayer />
          </Show>
          <Show when={isInPocket()}>
            <PocketMode />
          </Show>
        </Suspense>
        <Connection />
      </div>
      <Suspense fallback={<Placeholder />}>
        <VoiceChannel channel={props.channel} />
      </Suspense>
      <DialogHost />
      <ProfileHost />
      <EmojiPickerHost />
      <ViewerHost />
    </main>
  );
}

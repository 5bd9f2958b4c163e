// A small video of the call that floats over other channels.
import { createEffect, createMemo, createSignal, type JSX, onCleanup, Show } from "solid-js";
import { wantPictures, watch } from "../../actions/voice/voiceVideo.ts";
import type { Channel, Id } from "../../core/api/types.ts";
import { call } from "../../i18n/call.ts";
import { room as roomText } from "../../i18n/room.ts";
import { nameIn } from "../../store/guilds/guilds.ts";
import { remembered } from "../../store/shell/kept.ts";
import { myId } from "../../store/users/session.ts";
import { myChannel, own, speakersIn } from "../../store/voice/voice.ts";
import { figures, isSpeaking, popped, room, spotlight, watched } from "../../store/voice/voiceRoom.ts";
import { IconButton } from "../../ui/Button.tsx";
import { stripsHeight } from "../shell/Under.tsx";
import { canPopOut } from "./room/popOut.ts";
import { PausedNotice } from "./room/StreamDetails.tsx";
import { Picture } from "./room/Tile.tsx";
import { type Tile, tilesOf } from "./room/tiles.ts";
import { roomInSight } from "./VoiceNotes.tsx";
import { createDrag } from "./drag.ts";
import styles from "./FloatingVideo.module.css";
import { type Corner, floatingTile, nearestCorner, nextCorner } from "./floating.ts";
import { PopOutButton } from "./PopOutButton.tsx";
import { showCall } from "./showCall.ts";

/** Each switch costs a keyframe and a rate-limited request, so the video follows the speaker slowly. */
const SPEAKER_INTERVAL_MS = 2000;

const text = call.floating;
const [corner, setCorner] = remembered<Corner>("voice.corner", "top-right");

export default function FloatingVideo(): JSX.Element {
  return (
    <Show when={!roomInSight() && !popped() && myChannel()} keyed>
      {(channel) => <ActiveVideo channel={channel} />}
    </Show>
  );
}

function ActiveVideo(props: { channel: Channel }): JSX.Element {
  const [hidden, setHidden] = createSignal(false);
  const [lastSpeaker, setLastSpeaker] = createSignal<Id>();
  const userIds = () => speakersIn(props.channel).map((state) => state.user_id);
  const tiles = createMemo(() => tilesOf(userIds(), myId(), room.streams, own));
  const timer = setInterval(() => {
    const speakers = tiles().filter((tile) => tile.ssrc !== undefined && isSpeaking(tile.userId));
    if (speakers[0] && !speakers.some((tile) => tile.userId === lastSpeaker())) setLastSpeaker(speakers[0].userId);
  }, SPEAKER_INTERVAL_MS);
  onCleanup(() => clearInterval(timer));
  const close = ({ kind, ssrc }: Tile) => {
    if (kind === "screen" && ssrc !== undefined) watch(ssrc, false);
    else setHidden(true);
  };
  return (
    <Show when={!hidden() && floatingTile(tiles(), watched(), spotlight(), lastSpeaker())}>
      {(tile) => <Frame channel={props.channel} tile={tile()} onClose={() => close(tile())} />}
    </Show>
  );
}

function Frame(props: { channel: Channel; tile: Tile; onClose: () => void }): JSX.Element {
  let frame!: HTMLElement;
  const ssrc = createMemo(() => props.tile.ssrc ?? 0);
  const isScreen = () => props.tile.kind === "screen";
  const name = () => nameIn(props.channel.guild_id, props.tile.userId);
  createEffect(() => {
    wantPictures("floating", { [ssrc()]: Math.round(frame.clientWidth * frame.clientHeight * devicePixelRatio ** 2) });
  });
  onCleanup(() => wantPictures("floating", {}));
  const drag = createDrag(
    (box) => setCorner(nearestCorner((box.x + box.width / 2) / innerWidth, (box.y + box.height / 2) / innerHeight)),
    () => showCall(props.channel),
  );
  return (
    <section
      ref={frame}
      class={styles.frame}
      aria-label={text.label}
      data-corner={corner()}
      style={{ translate: drag.translate(), "--strips": `${stripsHeight()}px` }}
      // A drag must not count as a swipe that opens a pane.
      on:touchstart={(event) => event.stopPropagation()}
    >
      <Show when={room.pictures[ssrc()]}>
        {(media) => <Picture media={media()} mirrored={false} />}
      </Show>
      <PausedNotice details={figures()[ssrc()]} />
      <button type="button" class={styles.surface} aria-label={text.open({ name: name() })} {...drag.handlers} />
      <span class={`cut ${styles.name}`}>{name()}</span>
      <div class={styles.tools}>
        <IconButton icon="move" label={text.move} class={styles.move} onClick={() => setCorner(nextCorner(corner()))} />
        <Show when={canPopOut()}>
          <PopOutButton tile={props.tile} />
        </Show>
        <IconButton icon="close" label={isScreen() ? roomText.tile.stop : text.close} onClick={() => props.onClose()} />
      </div>
    </section>
  );
}

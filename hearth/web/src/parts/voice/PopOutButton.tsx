// The button that moves a video into the browser's picture-in-picture window, and back.
import { createMemo, type JSX } from "solid-js";
import { room as text } from "../../i18n/room.ts";
import { popped, room, setPopped } from "../../store/voice/voiceRoom.ts";
import { IconButton } from "../../ui/Button.tsx";
import { attempt } from "../../ui/toast.tsx";
import { popOut, preloadVideo } from "./room/popOut.ts";
import type { Tile } from "./room/tiles.ts";

export function PopOutButton(props: { tile: Tile; activeClass?: string }): JSX.Element {
  const active = () => popped()?.ssrc === props.tile.ssrc;
  const stream = createMemo(() => (active() ? undefined : room.pictures[props.tile.ssrc ?? 0]));
  const preloaded = createMemo(() => {
    const media = stream();
    return media && preloadVideo(media);
  });
  const toggle = () => {
    const video = preloaded();
    if (video) void attempt(() => popOut(props.tile, video));
    else setPopped(null);
  };
  return (
    <IconButton
      icon="popOut"
      label={active() ? text.tile.popIn : text.tile.popOut}
      class={active() ? props.activeClass : undefined}
      onClick={toggle}
    />
  );
}

// A voice channel or call: its people, their video, and the person's controls.
import { createEffect, createMemo, createSignal, For, type JSX, on, onCleanup, onMount, Show } from "solid-js";
import { leave } from "../../../actions/voice/voice.ts";
import { wantPictures } from "../../../actions/voice/voiceVideo.ts";
import type { Channel, Id } from "../../../core/api/types.ts";
import { room as text } from "../../../i18n/room.ts";
import { voice } from "../../../i18n/voice.ts";
import { shell } from "../../../i18n/shell.ts";
import { voiceRooms } from "../../../i18n/voiceRooms.ts";
import { channelName, isPrivate, may } from "../../../store/guilds/channels.ts";
import { nameIn } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";
import { callStatus } from "../../../store/voice/status.ts";
import { audienceOf, calls, homeOf, isFull, isStage, managesRoom, own, speakersIn, voicesIn } from "../../../store/voice/voice.ts";
import { room, setSpotlight, spotlight, watched } from "../../../store/voice/voiceRoom.ts";
import { Button } from "../../../ui/Button.tsx";
import { keepFocus } from "../../../ui/focus.ts";
import { openDialog } from "../../shell/dialogs.ts";
import { Controls } from "../Controls.tsx";
import { createFullScreen, isLandscapePhone, makeBackgroundInert } from "../fullScreen.ts";
import { createIdle } from "../idle.ts";
import { Face } from "../../users/Face.tsx";
import { phaseWords, VoiceNotes } from "../VoiceNotes.tsx";
import styles from "./Room.module.css";
import { Audience, StageHead } from "./Stage.tsx";
import { Tile } from "./Tile.tsx";
import { columnsFor, isUnwatched, tilesOf } from "./tiles.ts";
import { JoinButtons } from "./JoinButtons.tsx";

const GAP = 8;

/** With `strip`, the room is a bar above the messages of a private channel. */
export default function Room(props: { channel: Channel; strip?: boolean }): JSX.Element {
  const here = () => own.channelId === props.channel.id && own.phase !== "failed";
  const stage = () => isStage(props.channel);
  const users = () => speakersIn(props.channel).map((one) => one.user_id);
  const tiles = createMemo(() =>
    here() ? tilesOf(users(), myId(), room.streams, { camera: own.camera, screen: own.screen }) : tilesOf(users(), "", {}, { camera: null, screen: null }),
  );
  const keys = createMemo(() => tiles().map((one) => one.key), undefined, { equals: (a, b) => a.join() === b.join() });
  const large = createMemo(() => (here() ? tiles().find((tile) => tile.key === spotlight() && !isUnwatched(tile, watched())) : undefined));
  const focused = createMemo(() => large()?.key);
  const showsVideo = createMemo(() => (large()?.kind ?? "face") !== "face");
  const fullScreen = createFullScreen();
  createEffect(on(here, (joined) => joined || fullScreen.exit()));
  /** Whether the call covers the whole window. */
  const immersive = createMemo(() => fullScreen.active() || (isLandscapePhone() && showsVideo()));
  const idle = createIdle(showsVideo);
  makeBackgroundInert(() => (immersive() ? (field.parentElement ?? undefined) : undefined));
  // The first click of a double click rearranges the tiles, so the second one can land anywhere.
  let clickedKey: string | undefined;
  const noteClick = (event: MouseEvent) => {
    if (event.detail < 2) clickedKey = (event.target as Element).closest<HTMLElement>("[data-enlarges]")?.dataset.enlarges;
  };
  const enlarge = () => {
    if (!clickedKey || !here()) return;
    setSpotlight(clickedKey);
    fullScreen.toggle();
  };
  const [size, setSize] = createSignal({ width: 800, height: 450 });
  let field!: HTMLUListElement;
  onMount(() => {
    const watcher = new ResizeObserver(() => setSize({ width: field.clientWidth, height: field.clientHeight }));
    watcher.observe(field);
    field.parentElement?.addEventListener("click", noteClick, true);
    field.parentElement?.addEventListener("dblclick", enlarge);
    onCleanup(() => {
      watcher.disconnect();
      wantPictures("room", {});
    });
  });
  const columns = () => columnsFor(Math.max(1, tiles().length), size().width, size().height, GAP);
  // The server sends video only as large as it is shown.
  createEffect(
    on([keys, focused, size, watched, here, () => JSON.stringify(room.streams)], () => {
      queueMicrotask(() => {
        if (!here() || !field?.isConnected) return;
        const pixels: Record<string, number> = {};
        for (const tile of field.querySelectorAll<HTMLElement>("[data-ssrc]")) {
          const { width, height } = tile.getBoundingClientRect();
          // The server takes 0 for an unknown size, and would send the largest layer.
          if (width) pixels[tile.dataset.ssrc as string] = Math.max(1, Math.round(width * height * devicePixelRatio ** 2));
        }
        wantPictures("room", pixels);
      });
    }),
  );
  /** People who are being called. */
  const called = () => (calls[props.channel.id]?.ringing ?? []).filter((id) => id !== myId());
  return (
    <section ref={keepFocus} class={styles.room} data-fills data-strip={props.strip || undefined} data-region data-immersive={immersive() || undefined} data-spotlight={focused() ? "" : undefined} data-stage={stage() || undefined} data-outside={!here() || undefined} aria-label={text.label({ channel: channelName(props.channel) })}>
      <Show when={immersive()}>
        <h1 class="unseen">{channelName(props.channel)}</h1>
      </Show>
      <Show when={stage() && !immersive()}>
        <StageHead channel={props.channel} />
      </Show>
      <ul ref={field} class={styles.field} data-idle={idle() || undefined} data-focus={focused() ? "" : undefined} data-empty={!tiles().length || undefined} style={{ "--columns": columns(), "--rows": Math.ceil(tiles().length / columns()) || 1 }}>
        <For each={keys()}>
          {(key) => (
            <Show when={tiles().find((one) => one.key === key)}>
              {(tile) => (
                <Tile
                  tile={tile()}
                  home={homeOf(props.channel)}
                  guildId={props.channel.guild_id}
                  focused={focused() === key}
                  small={focused() ? focused() !== key : !here() || (props.strip === true && !immersive())}
                />
              )}
            </Show>
          )}
        </For>
      </ul>
      <Show when={stage() && !(immersive() && focused())}>
        <Show when={here() && !tiles().length}>
          <p class={styles.quiet}>{text.quiet}</p>
        </Show>
        <Audience channel={props.channel} />
      </Show>
      <Show
        when={here()}
        fallback={
          <Show when={own.channelId === props.channel.id} fallback={<Door channel={props.channel} strip={props.strip} />}>
            <div class={styles.notes} data-controls>
              <VoiceNotes
                more={
                  <Button kind="quiet" onClick={leave}>
                    {text.notNow}
                  </Button>
                }
              />
            </div>
          </Show>
        }
      >
        <div class={styles.notes}>
          <Show when={callStatus() !== "connected"}>
            <p class={styles.phase}>
              <i aria-hidden="true" /> {phaseWords()}
            </p>
          </Show>
          <VoiceNotes />
          <Show when={called().length}>
            <Called ids={called()} />
          </Show>
        </div>
        <div class={styles.foot} data-idle={(idle() && immersive()) || undefined}>
          <Show when={!props.strip && !stage() && !immersive()}>
            <p>
              <Show when={own.phase === "connected" && users().length === 1}>
                {text.alone}{" "}
                <Show when={props.channel.guild_id && may(props.channel, "CREATE_INSTANT_INVITE")}>
                  <Button kind="quiet" icon="mail" aria-haspopup="dialog" onClick={() => openDialog({ kind: "invite", channelId: props.channel.id })}>
                    {shell.channels.invite}
                  </Button>
                </Show>
              </Show>
              <Show when={managesRoom(props.channel)}>
                <Button kind="quiet" icon={props.channel.temporary?.locked ? "lock" : "pencil"} aria-haspopup="dialog" onClick={() => openDialog({ kind: "voiceRoom", channelId: props.channel.id })}>
                  {shell.channels.roomSettings}
                </Button>
              </Show>
            </p>
          </Show>
          <Controls channel={props.channel} fullScreen={fullScreen.active()} onFullScreen={fullScreen.toggle} />
        </div>
      </Show>
    </section>
  );
}

function Called(props: { ids: Id[] }): JSX.Element {
  return (
    <p class={styles.rung} role="status">
      <For each={props.ids}>{(id) => <Face id={id} size={24} />}</For>
      <span>{text.calling({ names: props.ids.map((id) => nameIn(undefined, id)).join(", ") })}</span>
    </p>
  );
}

/** The way into a room that the person has not joined. */
function Door(props: { channel: Channel; strip?: boolean }): JSX.Element {
  const called = () => (calls[props.channel.id]?.ringing ?? []).filter((id) => id !== myId());
  const bar = () => {
    if (isPrivate(props.channel)) return "";
    if (!may(props.channel, "CONNECT")) return props.channel.temporary?.locked ? voiceRooms.lockedDoor : text.door.locked;
    if (isFull(props.channel) && !may(props.channel, "MOVE_MEMBERS")) return text.door.full;
    return "";
  };
  const count = () => voicesIn(props.channel).length;
  const there = () => {
    if (props.channel.creates_rooms) return voiceRooms.door;
    if (count() === 0) return text.door.empty;
    if (!isStage(props.channel)) return text.door.people({ count: count() });
    const listeners = audienceOf(props.channel).length;
    return text.door.stage({ speakers: text.door.speakers({ count: count() - listeners }), listeners: voice.people.listeners({ count: listeners }) });
  };
  return (
    <div class={styles.door} data-controls>
      <Show when={!props.strip}>
        <h2>{channelName(props.channel)}</h2>
        <p class="soft">{there()}</p>
      </Show>
      <Show when={called().length}>
        <Called ids={called()} />
      </Show>
      <Show when={!bar()} fallback={<p>{bar()}</p>}>
        <JoinButtons channel={props.channel} />
      </Show>
    </div>
  );
}

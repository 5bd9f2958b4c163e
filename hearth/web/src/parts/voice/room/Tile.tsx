// One tile of a room: an avatar, a camera or a screen.
import { createEffect, createSignal, type JSX, Match, onCleanup, Show, Switch } from "solid-js";
import { watch } from "../../../actions/voice/voiceVideo.ts";
import type { Id } from "../../../core/api/types.ts";
import { room as words } from "../../../i18n/room.ts";
import { nameIn } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";
import { voiceOf } from "../../../store/voice/voice.ts";
import { figures, isSpeaking, room, setSpotlight, watched } from "../../../store/voice/voiceRoom.ts";
import { hueOf } from "../../../ui/Avatar.tsx";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { below, Menu, type Spot } from "../../../ui/Menu.tsx";
import { keepPlaying } from "../../../actions/voice/autoplay.ts";
import { PopOutButton } from "../PopOutButton.tsx";
import { StreamVolume } from "../StreamVolume.tsx";
import { Face } from "../../users/Face.tsx";
import { showProfile } from "../../users/profile.ts";
import { Marks, voiceWords } from "../Voices.tsx";
import { canPopOut } from "./popOut.ts";
import styles from "./Room.module.css";
import { LimitNotice, PausedNotice, StreamDetails, summarize } from "./StreamDetails.tsx";
import { isUnwatched, type Tile as OneTile } from "./tiles.ts";
import { guests } from "../../../i18n/guests.ts";
import { users } from "../../../store/users/users.ts";
import { profile } from "../../../i18n/profile.ts";
import { GuestTag } from "../../users/GuestTag.tsx";
import { guestRemoval } from "../guestRemoval.ts";

const text = words.tile;

export function Tile(props: { tile: OneTile; home: Id; guildId?: Id; focused: boolean; small: boolean }): JSX.Element {
  const mine = () => props.tile.userId === myId();
  const name = () => nameIn(props.guildId, props.tile.userId);
  const isGuest = () => users[props.tile.userId]?.guest;
  const voice = () => voiceOf(props.home, props.tile.userId);
  const media = () => props.tile.media ?? (props.tile.ssrc === undefined ? null : (room.pictures[props.tile.ssrc] ?? null));
  const waits = () => isUnwatched(props.tile, watched());
  const stream = () =>
    (room.streams[props.tile.userId] ?? []).find(
      (one) => one.active && one.type === props.tile.kind && (mine() || one.ssrc === props.tile.ssrc),
    );
  const details = () => (waits() ? undefined : figures()[stream()?.ssrc ?? 0]);
  const watchers = () => stream()?.watchers ?? [];
  const toggleSpotlight = () => {
    setSpotlight(props.focused ? null : props.tile.key);
    if (waits()) watch(props.tile.ssrc as number, true);
  };
  const nameOf = (id: Id) => nameIn(props.guildId, id);
  const [menu, setMenu] = createSignal<Spot | null>(null);
  let element!: HTMLLIElement;
  const label = () => {
    const state = voice();
    const what =
      props.tile.kind === "screen"
        ? text.screen({ name: name() })
        : `${mine() ? text.you({ name: name() }) : name()}${isGuest() ? `, ${profile.guest}` : ""}${state ? voiceWords(state) : ""}`;
    return props.focused ? text.shrink({ what }) : text.enlarge({ what });
  };
  return (
    <li
      ref={element}
      class={styles.tile}
      data-large={props.focused || undefined}
      data-kind={props.tile.kind}
      data-small={props.small || undefined}
      data-ssrc={waits() ? undefined : props.tile.ssrc}
      data-speaking={(props.tile.kind !== "screen" && isSpeaking(props.tile.userId)) || undefined}
      style={{ "--hue": hueOf(props.tile.userId) }}
    >
      <Switch>
        <Match when={waits()}>
          <div class={styles.waits}>
            <Show when={!props.small}>
              <Icon name="screen" size={40} />
              <p>{text.shares({ name: name() })}</p>
            </Show>
            <Button kind="primary" data-enlarges={props.tile.key} onClick={toggleSpotlight}>
              {text.watch}
            </Button>
          </div>
        </Match>
        <Match when={media()}>
          {(stream) => <Picture media={stream()} mirrored={mine() && props.tile.kind === "video" && !facesAway(stream())} />}
        </Match>
        <Match when={props.tile.kind === "screen"}>
          <p class={styles.waits} role="status">
            {text.waiting}
          </p>
        </Match>
        <Match when={true}>
          <span class={styles.face}>
            <Face id={props.tile.userId} guildId={props.guildId} size={props.small ? 48 : 88} />
          </span>
        </Match>
      </Switch>
      <PausedNotice details={details()} />
      <Show when={props.tile.kind === "screen" && !props.small}>
        <LimitNotice details={details()} isOwn={mine()} />
      </Show>
      <button
        type="button"
        class={styles.enlarge}
        data-user={props.tile.userId}
        aria-label={label()}
        data-enlarges={props.tile.key}
        onClick={toggleSpotlight}
      />
      <span class={styles.plate} data-quiet={(waits() && !props.small) || undefined}>
        <Show
          when={props.tile.kind === "screen"}
          fallback={<Show when={voice()}>{(state) => <Marks voice={state()} size={14} />}</Show>}
        >
          <Icon name="screen" size={14} />
        </Show>
        <span class="cut">
          {props.tile.kind === "screen"
            ? mine()
              ? text.ownScreen
              : text.screen({ name: name() })
            : mine()
              ? text.you({ name: name() })
              : name()}
        </span>
        {isGuest() && <GuestTag />}
        {/* A screen has its statistics under "Stream details". */}
        <Show when={props.tile.kind === "video" && !props.small && !details()?.paused && details()?.stats}>
          {(stats) => <span class={`cut ${styles.figures}`}>{summarize(stats())}</span>}
        </Show>
      </span>
      <Show when={props.tile.kind !== "screen" && !props.small && guestRemoval(props.guildId, props.tile.userId)}>
        {(remove) => <IconButton icon="logout" class={styles.remove} label={guests.removeNamed({ name: name() })} tip="above" onClick={() => remove()()} />}
      </Show>
      <Show when={watchers().length && !props.small}>
        <button
          type="button"
          class={styles.watchers}
          aria-haspopup="menu"
          aria-label={text.watchers({ count: watchers().length, names: watchers().map(nameOf).join(", ") })}
          data-tip={watchers().map(nameOf).join(", ")}
          onClick={(event) => setMenu(below(event.currentTarget))}
        >
          <Icon name="eye" size={16} /> {watchers().length}
        </button>
      </Show>
      <Show when={menu()}>
        {(at) => (
          <Menu
            label={text.watching}
            at={at()}
            items={watchers().map((id) => ({
              text: nameOf(id),
              icon: "user" as const,
              run: () => showProfile(id, props.guildId, element),
            }))}
            onClose={() => setMenu(null)}
          />
        )}
      </Show>
      <Show when={mine() && props.tile.kind === "screen" && !props.small}>
        <span class={styles.tools}>
          <StreamDetails details={details()} isOwn />
        </span>
      </Show>
      <Show when={props.tile.ssrc !== undefined && !waits() && media()}>
        <span class={styles.tools}>
          <Show when={props.tile.kind === "screen" && !props.small}>
            <StreamVolume userId={props.tile.userId} class={styles.volume} />
            <StreamDetails details={details()} />
          </Show>
          <Show when={canPopOut() && !props.small}>
            <PopOutButton tile={props.tile} activeClass={styles.on} />
          </Show>
          <Show when={props.tile.kind === "screen"}>
            <IconButton icon="close" label={text.stop} onClick={() => watch(props.tile.ssrc as number, false)} />
          </Show>
        </span>
      </Show>
    </li>
  );
}

const facesAway = (camera: MediaStream) => camera.getVideoTracks()[0]?.getSettings().facingMode === "environment";

export function Picture(props: { media: MediaStream; mirrored: boolean }): JSX.Element {
  let video!: HTMLVideoElement;
  createEffect(() => {
    video.srcObject = props.media;
    void video.play().catch(() => {});
    onCleanup(keepPlaying(video));
  });
  return <video ref={video} class={styles.picture} data-mirrored={props.mirrored || undefined} autoplay playsinline muted />;
}

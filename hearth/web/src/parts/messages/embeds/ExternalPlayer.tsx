// Another site's video player. The browser contacts that site only after a click on the poster.
import { type JSX, Show } from "solid-js";
import type { Player } from "../../../core/messages/embeds/players.ts";
import { gifs as text } from "../../../i18n/gifs.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { activeSlot } from "../playback/playback.ts";
import { createSlot } from "../playback/slot.ts";
import styles from "./Embeds.module.css";

export function ExternalPlayer(props: { player: Player; link: string; title?: string; poster?: string }): JSX.Element {
  const title = props.title ?? props.player.site;
  const slot = createSlot({ url: props.link, title });
  function start(): void {
    // YouTube refuses to play without a referrer. The origin reveals no channel.
    const frame = (
      <iframe
        referrerpolicy="strict-origin"
        sandbox="allow-scripts allow-same-origin allow-popups allow-popups-to-escape-sandbox"
        allow="autoplay; encrypted-media; fullscreen; picture-in-picture"
        title={title}
      />
    ) as HTMLIFrameElement;
    frame.src = props.player.url;
    slot.start(frame);
    frame.focus();
  }
  return (
    <div class={styles.player}>
      {slot.container}
      <Show when={activeSlot() !== slot.container}>
        <button type="button" onClick={start}>
          <Show when={props.poster}>
            <img loading="lazy" src={props.poster} alt="" />
          </Show>
          <span>
            <Icon name="play" />
            {text.playFrom({ site: props.player.site })}
          </span>
        </button>
      </Show>
    </div>
  );
}

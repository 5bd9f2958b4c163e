// Another site's video player. The browser contacts that site only after a click on the poster.
import { createSignal, type JSX, onMount, Show } from "solid-js";
import type { Player } from "../../../core/messages/embeds/players.ts";
import { gifs as text } from "../../../i18n/gifs.ts";
import { Icon } from "../../../ui/Icon.tsx";
import styles from "./Embeds.module.css";

export function ExternalPlayer(props: { player: Player; title?: string; poster?: string }): JSX.Element {
  const [started, setStarted] = createSignal(false);
  const poster = (
    <button type="button" onClick={() => setStarted(true)}>
      <Show when={props.poster}>
        <img loading="lazy" src={props.poster} alt="" />
      </Show>
      <span>
        <Icon name="play" />
        {text.playFrom({ site: props.player.site })}
      </span>
    </button>
  );
  return (
    <div class={styles.player}>
      <Show when={started()} fallback={poster}>
        {/* YouTube refuses to play without a referrer. The origin reveals no channel. */}
        <iframe
          ref={(frame) => onMount(() => frame.focus())}
          referrerpolicy="strict-origin"
          sandbox="allow-scripts allow-same-origin allow-popups allow-popups-to-escape-sandbox"
          allow="autoplay; encrypted-media; fullscreen; picture-in-picture"
          title={props.title ?? props.player.site}
          src={props.player.url}
        />
      </Show>
    </div>
  );
}

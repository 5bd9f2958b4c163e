// The main media of an embed: a looping GIF, a video, another site's player, or the thumbnail.
import { createSignal, type JSX, Match, Show, Switch } from "solid-js";
import { hostedUrl } from "../../../core/api/cdn.ts";
import { displaySize, posterUrl } from "../../../core/messages/embeds/images.ts";
import { playerFor } from "../../../core/messages/embeds/players.ts";
import { directGif } from "../../../core/messages/gifs/gif.ts";
import { embedGif } from "../../../core/messages/gifs/collect.ts";
import { safeUrl } from "../../../core/messages/markup/markdown.ts";
import type { Embed } from "../../../core/api/types.ts";
import { files } from "../../../i18n/files.ts";
import { gifs as text } from "../../../i18n/gifs.ts";
import styles from "./Embeds.module.css";
import { GifFrame } from "../gifs/GifFrame.tsx";
import { LoopingVideo } from "../gifs/LoopingVideo.tsx";
import { Link } from "../markup/Markdown.tsx";
import { createSlot } from "../playback/slot.ts";
import { EmbedImage, ExternalImage } from "./EmbedImage.tsx";
import { ExternalPlayer } from "./ExternalPlayer.tsx";
import { directProvider } from "../../../store/messages/gifs/consent.ts";

export function EmbedMedia(props: { embed: Embed }): JSX.Element {
  const { embed } = props;
  const isRich = (embed.type ?? "rich") === "rich";
  const [failed, setFailed] = createSignal(false);
  const gif = embedGif(embed, embed.video);
  const thumbnail = () => <EmbedImage embed={embed} image={embed.thumbnail} />;
  const video = {
    src: hostedUrl(embed.video?.url),
    poster: posterUrl(embed),
    "aria-label": embed.title ?? (gif ? text.gif : files.embed),
    onError: () => setFailed(true),
    ...displaySize(embed, embed.video),
  };
  return (
    <Switch fallback={thumbnail()}>
      <Match when={directGif(embed, directProvider())?.src}>{(url) => <ExternalImage url={url()} />}</Match>
      <Match when={failed()}>
        {thumbnail()}
        <Show when={safeUrl(embed.url ?? embed.video?.url ?? "")}>
          {(url) => (
            <p class={styles.elsewhere}>
              <Link url={url()}>{text.cannotPlay}</Link>
            </p>
          )}
        </Show>
      </Match>
      <Match when={gif}>
        <GifFrame gif={gif} class={styles.image}>
          {(paused) => <LoopingVideo {...video} paused={paused()} />}
        </GifFrame>
      </Match>
      <Match when={video.src}>
        {(src) => {
          const own = (
            <video preload={video.poster ? "none" : "metadata"} {...video} controls playsinline />
          ) as HTMLVideoElement;
          const slot = createSlot({ url: src(), title: video["aria-label"], own });
          return <div class={styles.image}>{slot.container}</div>;
        }}
      </Match>
      <Match when={!isRich && playerFor(embed.url)}>
        {(player) => <ExternalPlayer player={player()} link={embed.url ?? ""} title={embed.title} poster={video.poster} />}
      </Match>
    </Switch>
  );
}

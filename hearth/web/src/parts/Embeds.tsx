// Embeds: the cards that bots and links add to a message.
import { createMemo, createSignal, For, type JSX, Show } from "solid-js";
import { withEmoji } from "../actions/emojiNames.ts";
import { hereUrl } from "../core/cdn.ts";
import { fit } from "../core/files.ts";
import { spoilerLinks } from "../core/links.ts";
import { safeUrl } from "../core/markdown.ts";
import { stamp } from "../core/time.ts";
import type { Embed, EmbedPicture } from "../core/types.ts";
import { files as words } from "../i18n/files.ts";
import styles from "./Embeds.module.css";
import { Link, Markdown } from "./Markdown.tsx";
import { setViewing } from "./viewer.ts";

/** Largest sizes of pictures, in CSS pixels. */
const IMAGE = { width: 400, height: 300 };
const THUMBNAIL = { width: 80, height: 80 };

/** Show embeds. `text` is the message's: previews of links within a spoiler wait for a click. */
export function Embeds(props: { list: Embed[] | undefined; guildId?: string; text?: string }): JSX.Element {
  const hidden = createMemo(() => (props.list?.length && props.text?.includes("||") ? spoilerLinks(props.text) : []));
  // A reload of the channel brings equal embeds as new objects. Drawing them anew would restart their videos.
  const list = createMemo(() => props.list, undefined, { equals: (a, b) => JSON.stringify(a) === JSON.stringify(b) });
  return (
    <For each={list()}>
      {(embed) => (
        <Spoiler hidden={hidden().some((url) => url === safeUrl(embed.url ?? ""))}>
          <Show when={embed.type !== "image"} fallback={<Media embed={embed} most={IMAGE} class={`${styles.image} ${styles.alone}`} />}>
            <Card embed={embed} guildId={props.guildId} />
          </Show>
        </Spoiler>
      )}
    </For>
  );
}

function Spoiler(props: { hidden: boolean; children: JSX.Element }): JSX.Element {
  const [open, setOpen] = createSignal(false);
  return (
    <Show
      when={!props.hidden || open()}
      fallback={
        <button type="button" class={styles.spoiler} onClick={() => setOpen(true)}>
          {words.hiddenPreview}
        </button>
      }
    >
      {props.children}
    </Show>
  );
}

function Card(props: { embed: Embed; guildId?: string }): JSX.Element {
  const { embed } = props;
  const edge = embed.color === undefined ? "var(--control-line)" : `#${embed.color.toString(16).padStart(6, "0")}`;
  // The text of a page is no Markdown: a page must not write mentions or disguised links.
  const fromPage = embed.type === "link" || embed.type === "article";
  const large = embed.type === "article";
  const time = embed.timestamp ? Date.parse(embed.timestamp) : NaN;
  return (
    <section class={styles.embed} role="group" aria-label={embed.title ?? words.embed} style={{ "--edge": edge }}>
      <div class={styles.text}>
        <Show when={embed.provider?.name}>
          {(name) => (
            <p class={styles.provider} dir="auto">
              {name()}
            </p>
          )}
        </Show>
        <Show when={embed.author?.name}>
          {(name) => (
            <p class={styles.author}>
              <SmallIcon url={embed.author?.proxy_icon_url ?? embed.author?.icon_url} />
              <Linked url={embed.author?.url}>
                <bdi>{name()}</bdi>
              </Linked>
            </p>
          )}
        </Show>
        <Show when={embed.title}>
          {(title) => (
            <p class={styles.title} dir="auto">
              <Linked url={embed.url}>{fromPage ? title() : withEmoji(title())}</Linked>
            </p>
          )}
        </Show>
        <Show when={embed.description}>
          {(text) => (
            <Show when={fromPage} fallback={<Markdown text={text()} guildId={props.guildId} />}>
              <p class={styles.page} dir="auto">
                {text()}
              </p>
            </Show>
          )}
        </Show>
        <Show when={embed.fields?.length}>
          <dl class={styles.fields}>
            <For each={embed.fields}>
              {(field) => (
                <div classList={{ [styles.wide as string]: !field.inline }}>
                  <dt dir="auto">{withEmoji(field.name)}</dt>
                  <dd>
                    <Markdown text={field.value} guildId={props.guildId} />
                  </dd>
                </div>
              )}
            </For>
          </dl>
        </Show>
      </div>
      <Media embed={embed} most={large ? IMAGE : THUMBNAIL} class={large ? styles.image : styles.thumbnail} />
      <Picture picture={embed.image} most={IMAGE} class={styles.image} title={embed.title} />
      <Show when={embed.footer?.text || !Number.isNaN(time)}>
        <p class={styles.footer}>
          <SmallIcon url={embed.footer?.proxy_icon_url ?? embed.footer?.icon_url} />
          <bdi>{embed.footer?.text}</bdi>
          <Show when={!Number.isNaN(time)}>
            <time datetime={embed.timestamp}>{stamp(time, Date.now())}</time>
          </Show>
        </p>
      </Show>
    </section>
  );
}

function Linked(props: { url?: string; children: JSX.Element }): JSX.Element {
  return (
    <Show when={props.url && safeUrl(props.url)} fallback={props.children}>
      {(url) => <Link url={url()}>{props.children}</Link>}
    </Show>
  );
}

/** Return a picture's address if this server has it. The page loads nothing from others: they would learn who reads. */
function ownPicture(url: string | undefined): string | undefined {
  const here = url && hereUrl(url);
  return here?.startsWith("/") ? here : undefined;
}

function SmallIcon(props: { url?: string }): JSX.Element {
  return <Show when={ownPicture(props.url)}>{(src) => <img class={styles.icon} src={src()} alt="" width="20" height="20" loading="lazy" />}</Show>;
}

/** The thumbnail of an embed, or its video if this server has it. Discord's GIFs are silent videos. */
function Media(props: { embed: Embed; most: { width: number; height: number }; class?: string }): JSX.Element {
  const { video, thumbnail, title, type } = props.embed;
  const [failed, setFailed] = createSignal(false);
  const gif = type === "image";
  const size = video?.width && video.height ? fit(video.width, video.height, IMAGE) : undefined;
  return (
    <Show when={!failed() && ownPicture(video?.url)} fallback={<Picture picture={thumbnail} most={props.most} class={props.class} title={title} />}>
      {(src) => (
        <video
          ref={(element) => (element.muted = gif)}
          class={styles.video}
          src={src()}
          poster={ownPicture(thumbnail?.proxy_url)}
          width={size?.width}
          height={size?.height}
          aria-label={title ?? words.embed}
          autoplay={gif && !matchMedia("(prefers-reduced-motion: reduce)").matches}
          loop={gif}
          preload="metadata"
          controls
          playsinline
          onError={() => setFailed(Boolean(thumbnail))}
        />
      )}
    </Show>
  );
}

function Picture(props: { picture?: EmbedPicture; most: { width: number; height: number }; class?: string; title?: string }): JSX.Element {
  const size = () => {
    const { width, height } = props.picture ?? {};
    return width && height ? fit(width, height, props.most) : undefined;
  };
  const full = () => hereUrl(props.picture?.url ?? "");
  const name = () => decodeURIComponent(new URL(props.picture?.url ?? "", location.origin).pathname.split("/").at(-1) ?? "");
  const open = (event: MouseEvent, src: string) => {
    if (event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    const url = full().startsWith("/") ? full() : src;
    setViewing({ pictures: [{ url, name: name(), description: props.picture?.description, width: props.picture?.width, height: props.picture?.height }], at: 0 });
  };
  return (
    <Show when={props.picture?.url}>
      {(url) => (
        <Show
          when={ownPicture(props.picture?.proxy_url) ?? ownPicture(url())}
          fallback={
            <Show when={safeUrl(url())}>
              {(safe) => (
                <p class={styles.elsewhere}>
                  <Link url={safe()}>{words.pictureFrom({ host: new URL(safe()).host })}</Link>
                </p>
              )}
            </Show>
          }
        >
          {(src) => (
            <a class={props.class} href={full()} onClick={(event) => open(event, src())}>
              <img src={src()} alt={props.picture?.description ?? props.title ?? name()} width={size()?.width} height={size()?.height} loading="lazy" decoding="async" />
            </a>
          )}
        </Show>
      )}
    </Show>
  );
}

// Embeds: the cards that bots and links add to a message.
import { createMemo, createSignal, For, type JSX, Show } from "solid-js";
import { withCurrentUrls } from "../../../actions/messages/media/fileUrls.ts";
import { embedIconUrl, ICON_SIZE } from "../../../core/messages/embeds/images.ts";
import { isBareMedia } from "../../../core/messages/gifs/gif.ts";
import { spoilerLinks } from "../../../core/messages/links.ts";
import { safeUrl } from "../../../core/messages/markup/markdown.ts";
import { stamp } from "../../../core/time/time.ts";
import type { Embed } from "../../../core/api/types.ts";
import { files as words } from "../../../i18n/files.ts";
import { today } from "../../../store/time/clock.ts";
import styles from "./Embeds.module.css";
import { EmbedImage } from "./EmbedImage.tsx";
import { EmbedMedia } from "./EmbedMedia.tsx";
import { EmojiText, Link, Markdown } from "../markup/Markdown.tsx";
import { plainText } from "../markup/plainText.ts";
import { createImageFailure } from "../../../ui/loading/images.ts";

const hasCard = (embed: Embed) => !isBareMedia(embed) && (embed.type !== "video" || Boolean(embed.title ?? embed.description));

const withCurrentMedia = (embed: Embed): Embed => ({
  ...embed,
  image: withCurrentUrls(embed.image),
  thumbnail: withCurrentUrls(embed.thumbnail),
  video: withCurrentUrls(embed.video),
  author: withCurrentUrls(embed.author),
  footer: withCurrentUrls(embed.footer),
});

/** Show embeds. `text` is the message's: previews of links within a spoiler wait for a click. */
export function Embeds(props: { list: Embed[] | undefined; guildId?: string; text?: string }): JSX.Element {
  const hidden = createMemo(() => (props.list?.length && props.text?.includes("||") ? spoilerLinks(props.text) : []));
  // A reload of the channel brings equal embeds as new objects. Drawing them anew would restart their videos.
  const list = createMemo(() => props.list?.map(withCurrentMedia), undefined, { equals: (a, b) => JSON.stringify(a) === JSON.stringify(b) });
  return (
    <For each={list()}>
      {(embed) => (
        <Spoiler hidden={hidden().some((url) => url === safeUrl(embed.url ?? ""))}>
          <Show when={hasCard(embed)} fallback={<EmbedMedia embed={embed} />}>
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
  const fromPage = embed.type === "link" || embed.type === "article" || embed.type === "video";
  const time = embed.timestamp ? Date.parse(embed.timestamp) : NaN;
  return (
    <section class={styles.embed} role="group" aria-label={(fromPage ? embed.title : plainText(embed.title ?? "", props.guildId)) || words.embed} style={{ "--edge": edge }}>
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
              <SmallIcon url={embedIconUrl(embed.author)} />
              <Linked url={embed.author?.url}>
                <bdi>{name()}</bdi>
              </Linked>
            </p>
          )}
        </Show>
        <Show when={embed.title}>
          {(title) => (
            <p class={styles.title} dir="auto">
              <Linked url={embed.url}>{fromPage ? title() : <Markdown isPlain form="inline" linked={Boolean(embed.url)} text={title()} guildId={props.guildId} />}</Linked>
            </p>
          )}
        </Show>
        <Show when={embed.description}>
          {(text) => (
            <Show when={fromPage} fallback={<Markdown isPlain text={text()} guildId={props.guildId} />}>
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
                  <dt dir="auto">
                    <Markdown isPlain form="inline" text={field.name} guildId={props.guildId} />
                  </dt>
                  <dd>
                    <Markdown isPlain text={field.value} guildId={props.guildId} />
                  </dd>
                </div>
              )}
            </For>
          </dl>
        </Show>
      </div>
      <EmbedMedia embed={embed} />
      <EmbedImage embed={embed} image={embed.image} />
      <Show when={embed.footer?.text || !Number.isNaN(time)}>
        <p class={styles.footer}>
          <SmallIcon url={embedIconUrl(embed.footer)} />
          <span class={styles.footerText}>
            <EmojiText text={embed.footer?.text} />
            <Show when={!Number.isNaN(time)}>
              <time datetime={embed.timestamp}>{stamp(time, today())}</time>
            </Show>
          </span>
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

function SmallIcon(props: { url?: string }): JSX.Element {
  const [failed, setFailed] = createImageFailure();
  return (
    <Show when={!failed() && props.url}>
      {(url) => <img class={styles.icon} loading="lazy" src={url()} alt="" onError={() => setFailed(true)} {...ICON_SIZE} />}
    </Show>
  );
}

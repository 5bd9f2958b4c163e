// Pictures and files of components. Pictures of other servers are links: those servers would learn who reads.
import { createMemo, createSignal, For, type JSX, Show } from "solid-js";
import { currentUrl, withCurrentUrls } from "../../../actions/messages/media/fileUrls.ts";
import { hereUrl } from "../../../core/api/cdn.ts";
import type * as Kind from "../../../core/bots/components.ts";
import { IS_SPOILER, isPicture } from "../../../core/messages/media/files.ts";
import { safeUrl } from "../../../core/messages/markup/markdown.ts";
import { previewUrl } from "../../../core/messages/media/preview.ts";
import type { Attachment } from "../../../core/api/types.ts";
import { components } from "../../../i18n/components.ts";
import { files as words } from "../../../i18n/files.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { Attachments } from "../../messages/media/Attachments.tsx";
import { Link } from "../../messages/markup/Markdown.tsx";
import { FileLink } from "../../messages/media/FileLink.tsx";
import { Spoiler } from "../../messages/media/Spoiler.tsx";
import { setViewing } from "../../messages/media/viewer.ts";
import styles from "./Components.module.css";

/** Assumed for this server's pictures that are no files of the message, such as avatars. */
const SQUARE = { content_type: "image/*", width: 256, height: 256 };

const isHere = (item: Kind.MediaItem) => hereUrl(currentUrl(item.media.url)).startsWith("/");

function asFile({ media, description, spoiler }: Kind.MediaItem, index = 0): Attachment {
  const { url, proxy_url, content_type, width, height } = withCurrentUrls(media);
  const name = hereUrl(url).split("?")[0]?.split("/").at(-1) ?? "";
  return {
    id: String(index),
    // Only this server's own addresses of files are sure to be encoded well.
    filename: media.attachment_id ? decodeURIComponent(name) : name,
    size: NaN,
    url,
    proxy_url,
    description: description ?? undefined,
    flags: spoiler ? IS_SPOILER : 0,
    ...(media.attachment_id ? { content_type: content_type ?? undefined, width, height } : /\.(mp4|mov|webm)$/i.test(name) ? { content_type: "video/*" } : SQUARE),
  };
}

function Elsewhere(props: { item: Kind.MediaItem }): JSX.Element {
  return (
    <Show when={safeUrl(props.item.media.url)}>
      {(url) => (
        <p class={styles.elsewhere}>
          <Link url={url()}>{words.pictureFrom({ host: new URL(url()).host })}</Link>
          <Show when={!props.item.spoiler && props.item.description}>{(text) => <bdi class="soft">{text()}</bdi>}</Show>
        </p>
      )}
    </Show>
  );
}

export function Gallery(props: { items: Kind.MediaItem[] }): JSX.Element {
  // Drawing equal files anew would restart their videos.
  const files = createMemo(() => props.items.filter(isHere).map(asFile), undefined, { equals: (a, b) => JSON.stringify(a) === JSON.stringify(b) });
  return (
    <div class={styles.media}>
      <Attachments list={files()} />
      <For each={props.items.filter((one) => !isHere(one))}>{(item) => <Elsewhere item={item} />}</For>
    </div>
  );
}

export function FileDisplay(props: { of: Kind.FileDisplay }): JSX.Element {
  const file = (): Attachment => {
    const { file, name, size, spoiler } = props.of;
    return { ...asFile({ media: file, description: null, spoiler }), title: name, size };
  };
  return (
    <div class={styles.media}>
      <Spoiler file={file()}>
        <FileLink file={file()} />
      </Spoiler>
    </div>
  );
}

export function Thumbnail(props: { item: Kind.Thumbnail }): JSX.Element {
  const [opened, setOpened] = createSignal(false);
  const file = () => asFile(props.item);
  const hidden = () => props.item.spoiler && !opened();
  const name = () => file().description ?? file().filename;
  const press = () => {
    const { url, filename, description } = file();
    if (hidden()) setOpened(true);
    else setViewing({ pictures: [{ url: hereUrl(url), name: filename, description }], at: 0 });
  };
  return (
    <Show when={isHere(props.item)} fallback={<Elsewhere item={props.item} />}>
      <Show when={isPicture(file())} fallback={<Attachments list={[file()]} />}>
        <button type="button" class={styles.thumbnail} data-size={props.item.size ?? 0} aria-label={hidden() ? components.spoiler : words.open({ name: name() })} onClick={press}>
          <Show when={!hidden()} fallback={<Icon name="eye" />}>
            <img src={previewUrl(file(), { width: 80, height: 80 }, { cover: true })} alt="" loading="lazy" decoding="async" />
          </Show>
        </button>
      </Show>
    </Show>
  );
}

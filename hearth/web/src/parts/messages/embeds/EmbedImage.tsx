// An image in an embed. Without a copy on this server it is only linked, because its host would learn who reads.
import { type JSX, Show } from "solid-js";
import { hostedUrl } from "../../../core/api/cdn.ts";
import { displaySize, embedImageUrl, isSmall } from "../../../core/messages/embeds/images.ts";
import { embedGif } from "../../../core/messages/gifs/collect.ts";
import { safeUrl } from "../../../core/messages/markup/markdown.ts";
import { isAnimated } from "../../../core/messages/media/preview.ts";
import type { Embed, EmbedPicture } from "../../../core/api/types.ts";
import { files as text } from "../../../i18n/files.ts";
import styles from "./Embeds.module.css";
import { autoplaysGifs } from "../gifs/autoplay.ts";
import { GifFrame } from "../gifs/GifFrame.tsx";
import { Link } from "../markup/Markdown.tsx";
import { setViewing } from "../media/viewer.ts";
import { directProvider } from "../../../store/messages/gifs/consent.ts";
import { isProviderGif } from "../../../core/messages/gifs/providerLinks.ts";
import { ProviderGif } from "../gifs/ProviderGif.tsx";
import { createImageFailure } from "../../../ui/loading/images.ts";

function fileNameIn(url: string): string {
  const name = url.split("?")[0]?.split("/").at(-1) ?? "";
  try {
    return decodeURIComponent(name);
  } catch {
    return name;
  }
}

export function EmbedImage(props: { embed: Embed; image: EmbedPicture | undefined }): JSX.Element {
  const { embed, image } = props;
  if (!image) return null;
  const source = image.proxy_url ?? image.url;
  if (!hostedUrl(source) || isProviderGif(directProvider(), source)) return <ExternalImage url={image.url} />;

  const url = hostedUrl(image.url) ?? hostedUrl(image.proxy_url) ?? "";
  const name = fileNameIn(url);
  const small = isSmall(embed, image);
  // The file may be deleted. Without a signature, this reader has no access to it.
  const isUnsigned = /\/attachments\/[^?]*$/.test(image.proxy_url ?? url);
  const [isBroken, setFailed] = createImageFailure();
  const failed = () => isUnsigned || isBroken();
  const open = (event: MouseEvent) => {
    if (event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    setViewing({ pictures: [{ ...image, url, name }], at: 0 });
  };
  return (
    <Show when={!failed()} fallback={<ExternalImage url={(embed.type === "image" && embed.url) || image.url} />}>
      <div class={small ? styles.thumbnail : styles.image}>
        <GifFrame gif={small ? undefined : embedGif(embed, image)}>
          {(paused) => (
            <a href={url} data-image={name} onClick={open}>
              <img
                loading="lazy"
                decoding="async"
                onError={() => setFailed(true)}
                src={embedImageUrl(embed, image, small ? isAnimated(image) && !autoplaysGifs() : paused())}
                alt={image.description ?? embed.title ?? name}
                {...displaySize(embed, image)}
              />
            </a>
          )}
        </GifFrame>
      </div>
    </Show>
  );
}

export function ExternalImage(props: { url: string }): JSX.Element {
  return (
    <Show when={safeUrl(props.url)}>
      {(url) => (
        <Show when={!isProviderGif(directProvider(), props.url)} fallback={<ProviderGif url={props.url} />}>
          <p class={styles.elsewhere}>
            <Link url={url()}>{text.pictureFrom({ host: new URL(url()).host })}</Link>
          </p>
        </Show>
      )}
    </Show>
  );
}

// A message's GIF that only the provider has, with its credit.
import { createSignal, type JSX, Match, Switch } from "solid-js";
import { linkedGif } from "../../../core/messages/gifs/gif.ts";
import { gifPicker } from "../../../i18n/gifPicker.ts";
import { gifs as text } from "../../../i18n/gifs.ts";
import { allowedProvider, directProvider } from "../../../store/messages/gifs/consent.ts";
import { Button } from "../../../ui/Button.tsx";
import { createImageFailure } from "../../../ui/loading/images.ts";
import { GifFrame } from "./GifFrame.tsx";
import styles from "./Provider.module.css";
import { ProviderConsent } from "./ProviderConsent.tsx";
import { ProviderMedia } from "./ProviderMedia.tsx";

export function ProviderGif(props: { url: string }): JSX.Element {
  const [gif, setGif] = createSignal(linkedGif(props.url));
  const [failed, setFailed] = createImageFailure();
  const [credit, setCredit] = createSignal<HTMLAnchorElement>();
  return (
    <div class={styles.gif}>
      <Switch fallback={<ProviderConsent onAllow={() => credit()?.focus()} />}>
        <Match when={allowedProvider() && failed()}>
          <div class={styles.consent}>
            <p>{gifPicker.unavailable}</p>
            <Button onClick={() => setFailed(false)}>{gifPicker.retry}</Button>
          </div>
        </Match>
        <Match when={allowedProvider()}>
          <GifFrame gif={gif()}>
            {(paused) => (
              <ProviderMedia
                url={props.url}
                alt={text.gif}
                paused={paused()}
                onError={() => setFailed(true)}
                onLoad={(src, size) => setGif({ ...gif(), src, ...size })}
              />
            )}
          </GifFrame>
        </Match>
      </Switch>
      <a ref={setCredit} href={props.url} target="_blank" rel="noopener noreferrer">
        {text.via({ provider: directProvider()?.name ?? "" })}
      </a>
    </div>
  );
}

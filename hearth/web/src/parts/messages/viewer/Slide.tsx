// One slide of the viewer: an image, a video, or the cover of a spoiler.
import { createEffect, createMemo, type JSX, Match, on, Show, Suspense, Switch } from "solid-js";
import type { Attachment } from "../../../core/api/types.ts";
import type { Size } from "../../../core/messages/media/preview.ts";
import { files as words } from "../../../i18n/files.ts";
import { Button } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { Player } from "../media/Player.tsx";
import { SealedFile, SealedSlide, storedUrl } from "../media/sealed.ts";
import type { Picture } from "../media/viewer.ts";
import { playback, sourceOf, stopPlayback } from "../playback/playback.ts";
import { MessageContext } from "../playback/slot.ts";
import styles from "./Viewer.module.css";
import { ViewerImage } from "./ViewerImage.tsx";

interface Props {
  picture: Picture;
  isCurrent: boolean;
  isHidden: boolean;
  isZoomed: boolean;
  hideDownload: boolean;
  onReveal: () => void;
  onMeasure: (size: Size) => void;
}

export function Slide(props: Props): JSX.Element {
  const isCurrent = createMemo(() => props.isCurrent);
  const url = createMemo(() => storedUrl(props.picture));
  // As in any gallery, moving on to the next file stops a video.
  createEffect(on(isCurrent, (is, was) => was && !is && playback()?.source === sourceOf(url()) && stopPlayback()));
  return (
    <div class={styles.slide} inert={!isCurrent()}>
      <Switch>
        <Match when={props.isHidden}>
          <div class={styles.spoiler}>
            <Icon name="eye" size={32} />
            <p>{words.spoiler({ name: props.picture.name })}</p>
            <Button onClick={() => props.onReveal()}>{words.show}</Button>
          </div>
        </Match>
        <Match when={props.picture.sealed}>
          {(sealed) => (
            <MessageContext.Provider value={() => props.picture.message}>
              <Suspense>
                <Show
                  when={props.picture.video}
                  fallback={<SealedSlide picture={props.picture} sealed={sealed()} isCurrent={isCurrent()} />}
                >
                  {(video) => <SealedFile file={video()} sealed={sealed()} hideName />}
                </Show>
              </Suspense>
            </MessageContext.Provider>
          )}
        </Match>
        <Match when={props.picture.video}>
          <MessageContext.Provider value={() => props.picture.message}>
            <Player file={props.picture.video as Attachment} hideDownload={props.hideDownload} hideName />
          </MessageContext.Provider>
        </Match>
        <Match when={true}>
          <Show when={url()} keyed>
            <ViewerImage picture={props.picture} isZoomed={isCurrent() && props.isZoomed} onMeasure={props.onMeasure} />
          </Show>
        </Match>
      </Switch>
    </div>
  );
}

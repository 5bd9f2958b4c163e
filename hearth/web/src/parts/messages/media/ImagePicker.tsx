// Shows an avatar, icon or banner with buttons to change and remove it.
import { createSignal, type JSX, Show } from "solid-js";
import { Portal } from "solid-js/web";
import { exportImage, type OpenImage, openImage, toDataUri } from "../../../actions/messages/media/images.ts";
import type { Crop } from "../../../core/messages/media/crop.ts";
import { IMAGE_TYPES } from "../../../core/messages/media/formats.ts";
import { reasonOf } from "../../../core/api/refusal.ts";
import { imageEditor as text } from "../../../i18n/imageEditor.ts";
import { Button } from "../../../ui/Button.tsx";
import { CropDialog } from "./CropDialog.tsx";
import styles from "./ImagePicker.module.css";

const DEFAULT_HEIGHT_PX = 512;
/** In base64, this still passes the 1 MB limit that many proxies have by default. */
const DEFAULT_MAX_BYTES = 700 * 1024;

export function ImagePicker(props: {
  label: string;
  /** The current image. */
  children: JSX.Element;
  present: boolean;
  disabled?: boolean;
  /** Width divided by height. The default is 1. */
  aspect?: number;
  /** Frame a square image with rounded corners instead of a circle. */
  square?: boolean;
  longestPx?: number;
  maxBytes?: number;
  /** Gets a data URI, or null to remove the image. If its promise rejects, the crop stays open for another try. */
  onChoose: (data: string | null) => unknown;
}): JSX.Element {
  const [image, setImage] = createSignal<OpenImage>();
  const [busy, setBusy] = createSignal(false);
  const [error, setError] = createSignal("");
  const aspect = () => props.aspect ?? 1;
  let input!: HTMLInputElement;

  const run = async (task: () => unknown) => {
    setError("");
    setBusy(true);
    try {
      await task();
    } catch (failure) {
      setError(reasonOf(failure));
    }
    setBusy(false);
  };
  const choose = async () => {
    const file = input.files?.[0];
    input.value = "";
    if (file) setImage(await openImage(file));
  };
  const apply = async (source: OpenImage, crop: Crop) => {
    const longestPx = props.longestPx ?? Math.round(DEFAULT_HEIGHT_PX * aspect());
    const cropped = await exportImage(source, crop, { longestPx, maxBytes: props.maxBytes ?? DEFAULT_MAX_BYTES });
    const data = await toDataUri(cropped);
    // The person may have canceled meanwhile.
    if (image() === source) await props.onChoose(data);
    if (image() === source) setImage(undefined);
  };

  return (
    <div class={styles.picture}>
      {props.children}
      <div class={styles.buttons}>
        <input
          ref={input}
          class="unseen"
          type="file"
          accept={IMAGE_TYPES}
          tabindex="-1"
          aria-label={props.label}
          onChange={() => void run(choose)}
        />
        <Button disabled={props.disabled} busy={busy()} onClick={() => input.click()}>
          {props.label}
        </Button>
        <Show when={props.present}>
          <Button kind="quiet" disabled={props.disabled} onClick={() => void run(() => props.onChoose(null))}>
            {text.remove}
          </Button>
        </Show>
        <Show when={error()}>
          <p class="bad small" role="alert">
            {error()}
          </p>
        </Show>
      </div>
      <Show when={image()} keyed>
        {(source) => (
          // Pickers are part of forms, and forms cannot be nested.
          <Portal>
            <CropDialog
              image={source}
              aspect={aspect()}
              round={aspect() === 1 && !props.square}
              onApply={(crop) => apply(source, crop)}
              onClose={() => setImage(undefined)}
            />
          </Portal>
        )}
      </Show>
    </div>
  );
}

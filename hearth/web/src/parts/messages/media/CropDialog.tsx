// Lets people choose a part of an image by mouse, touch or keyboard.
import { createSignal, createUniqueId, type JSX, onCleanup, Show } from "solid-js";
import { closeImage, type OpenImage } from "../../../actions/messages/media/images.ts";
import { type Crop, initialCrop, MAX_ZOOM, pan, type Point, zoom, zoomOf } from "../../../core/messages/media/crop.ts";
import { reasonOf } from "../../../core/api/refusal.ts";
import { imageEditor as text } from "../../../i18n/imageEditor.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { touch } from "../../../ui/media.ts";
import { wheelZoom } from "../../../ui/wheelZoom.ts";
import styles from "./CropDialog.module.css";

const PAN_STEP = 0.05;
const ZOOM_STEP = 1.15;
const KEYS: Record<string, (crop: Crop) => Crop> = {
  ArrowLeft: (crop) => pan(crop, { x: -PAN_STEP, y: 0 }),
  ArrowRight: (crop) => pan(crop, { x: PAN_STEP, y: 0 }),
  ArrowUp: (crop) => pan(crop, { x: 0, y: -PAN_STEP }),
  ArrowDown: (crop) => pan(crop, { x: 0, y: PAN_STEP }),
  "+": (crop) => zoom(crop, ZOOM_STEP),
  "=": (crop) => zoom(crop, ZOOM_STEP),
  "-": (crop) => zoom(crop, 1 / ZOOM_STEP),
};

const percent = (fraction: number) => `${fraction * 100}%`;

export function CropDialog(props: {
  image: OpenImage;
  aspect: number;
  round: boolean;
  onApply: (crop: Crop) => Promise<void>;
  onClose: () => void;
}): JSX.Element {
  const initial = initialCrop(props.image, props.aspect);
  const [crop, setCrop] = createSignal(initial);
  const [busy, setBusy] = createSignal(false);
  const [error, setError] = createSignal("");
  const hintId = createUniqueId();
  const pointers = new Map<number, Point>();
  let frame!: HTMLDivElement;
  onCleanup(() => closeImage(props.image));

  const apply = async () => {
    if (busy()) return;
    setBusy(true);
    setError("");
    await props.onApply(crop()).catch((failure) => setError(reasonOf(failure)));
    setBusy(false);
  };
  const inFrame = (event: MouseEvent): Point => {
    const box = frame.getBoundingClientRect();
    return { x: (event.clientX - box.x) / box.width, y: (event.clientY - box.y) / box.height };
  };
  const onPointerMove = (event: PointerEvent) => {
    const from = pointers.get(event.pointerId);
    if (!from) return;
    const to = inFrame(event);
    pointers.set(event.pointerId, to);
    setCrop(pan(crop(), { x: (to.x - from.x) / pointers.size, y: (to.y - from.y) / pointers.size }));

    const other = [...pointers.values()].find((point) => point !== to);
    if (!other) return;
    const spread = (point: Point) => Math.hypot((point.x - other.x) * props.aspect, point.y - other.y) || 0.01;
    setCrop(zoom(crop(), spread(to) / spread(from), { x: (to.x + other.x) / 2, y: (to.y + other.y) / 2 }));
  };
  const onWheel = (event: WheelEvent) => {
    event.preventDefault();
    setCrop(zoom(crop(), wheelZoom(event), inFrame(event)));
  };
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const change = KEYS[event.key];
    if (change) setCrop(change);
    else if (event.key === "Enter") void apply();
    else return;
    event.preventDefault();
  };

  return (
    <Dialog
      title={text.title}
      wide={props.aspect > 1}
      cancel
      onClose={props.onClose}
      onSubmit={() => void apply()}
      actions={
        <Button kind="primary" type="submit" busy={busy()}>
          {text.apply}
        </Button>
      }
    >
      <div
        class={styles.stage}
        style={{ "--aspect": props.aspect }}
        role="application"
        aria-label={text.area}
        aria-describedby={hintId}
        tabindex="0"
        autofocus
        on:pointerdown={(event) => {
          if (event.button !== 0) return;
          event.currentTarget.setPointerCapture(event.pointerId);
          pointers.set(event.pointerId, inFrame(event));
        }}
        on:pointermove={onPointerMove}
        on:pointerup={(event) => pointers.delete(event.pointerId)}
        on:pointercancel={(event) => pointers.delete(event.pointerId)}
        on:wheel={onWheel}
        on:keydown={onKeyDown}
      >
        <div ref={frame} class={styles.frame} data-round={props.round || undefined}>
          <img
            src={props.image.element.src}
            alt=""
            style={{
              width: percent(1 / crop().width),
              height: percent(1 / crop().height),
              translate: `${percent(-crop().x)} ${percent(-crop().y)}`,
            }}
          />
        </div>
      </div>
      <div class={styles.zoom}>
        <Icon name="zoomOut" size={18} />
        <input
          type="range"
          aria-label={text.zoom}
          min="1"
          max={MAX_ZOOM}
          step="0.05"
          value={zoomOf(crop())}
          onInput={(event) => setCrop(zoom(crop(), event.currentTarget.valueAsNumber / zoomOf(crop())))}
        />
        <Icon name="zoomIn" size={18} />
        <Button kind="quiet" onClick={() => setCrop(initial)}>
          {text.reset}
        </Button>
      </div>
      <p id={hintId} class="soft small">
        {touch() ? text.touchHint : text.hint}
      </p>
      <Show when={error()}>
        <p class="bad small" role="alert">
          {error()}
        </p>
      </Show>
    </Dialog>
  );
}

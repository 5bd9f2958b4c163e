// Runs PhotoSwipe on a list that changes. It supplies the gestures, and the caller draws the slides and the controls.
import PhotoSwipe from "photoswipe";
import "photoswipe/style.css";
import { type Accessor, createEffect, createSignal, on, onCleanup } from "solid-js";
import { narrow } from "../../../ui/media.ts";
import { wheelZoom } from "../../../ui/wheelZoom.ts";

/** A slide with a size can be zoomed. Any other fills the screen. */
export interface Item {
  key: string;
  width?: number;
  height?: number;
}

export interface Mount {
  key: string;
  element: HTMLElement;
}

interface Options {
  parent: HTMLElement;
  items: Accessor<Item[]>;
  index: Accessor<number>;
  onSelect: (key: string) => void;
  /** A finger has tapped the picture or its background. */
  onTap: () => void;
  onClose: () => void;
}

export interface Carousel {
  /** The elements of the current slide and its neighbors. */
  mounts: Accessor<Mount[]>;
  isZoomed: Accessor<boolean>;
  step: (count: number) => void;
  toggleZoom: () => void;
  zoomBy: (factor: number) => void;
}

/** The height of a browser's video controls, where a drag seeks. */
const VIDEO_CONTROLS_PX = 72;
const DESKTOP_PADDING = { top: 60, bottom: 64, left: 72, right: 72 };
const NO_PADDING = { top: 0, bottom: 0, left: 0, right: 0 };
const FADE_MS = 150;
/** PhotoSwipe writes its own controls as HTML, which the content security policy forbids. */
const NO_CONTROLS = { arrowPrev: false, arrowNext: false, close: false, zoom: false, counter: false, preloader: false };

const isSame = (a: Partial<Item> | undefined, b: Item | undefined) =>
  a?.key === b?.key && a?.width === b?.width && a?.height === b?.height;

const isEnlarged = ({ currSlide }: PhotoSwipe) => !!currSlide && currSlide.currZoomLevel - currSlide.zoomLevels.initial > 0.001;

function belongsToPlayer({ target, pointerType, clientY }: PointerEvent): boolean {
  if (!(target instanceof HTMLVideoElement)) return false;
  if (pointerType === "mouse" || document.fullscreenElement) return true;
  return target.getBoundingClientRect().bottom - clientY < VIDEO_CONTROLS_PX;
}

function createPhotoSwipe({ parent, index, onTap }: Options): PhotoSwipe {
  const pswp = new PhotoSwipe({
    appendToEl: parent,
    index: index(),
    loop: false,
    bgOpacity: 1,
    imageClickAction: "zoom",
    tapAction: (_, { target }) => (target as Element).closest("figure, button") || onTap(),
    // A small image still grows, and a long screenshot fills the width.
    secondaryZoomLevel: ({ fit, fill }) => Math.max(2 * fit, Math.min(1, 3 * fit), fill),
    paddingFn: () => (narrow() ? NO_PADDING : DESKTOP_PADDING),
    showHideAnimationType: "none",
    hideAnimationDuration: FADE_MS,
    // The dialog around it handles these.
    escKey: false,
    trapFocus: false,
    returnFocus: false,
    ...NO_CONTROLS,
  });
  pswp.on("pointerDown", (event) => belongsToPlayer(event.originalEvent) && event.preventDefault());
  pswp.on("wheel", (event) => {
    // PhotoSwipe's own zoom treats a pinch as a slight turn of the wheel.
    event.preventDefault();
    const slide = pswp.currSlide;
    const { clientX: x, clientY: y } = event.originalEvent;
    if (slide?.isZoomable()) slide.zoomTo(slide.currZoomLevel * wheelZoom(event.originalEvent), { x, y });
  });
  pswp.on("keydown", (event) => {
    const { key, target } = event.originalEvent;
    // A player seeks with the arrow keys, and another dialog may lie above.
    const isOurs = target instanceof Element && target.closest("video, dialog") === parent.closest("dialog");
    if (key === "Tab" || !isOurs) event.preventDefault();
    // In an enlarged image, the arrow keys pan.
    pswp.options.arrowKeys = !isEnlarged(pswp);
  });
  // Its cache goes by position, and positions change.
  pswp.on("lazyLoad", (event) => event.preventDefault());
  pswp.on("gettingData", (event) => pswp.contentLoader.removeByIndex(event.index));
  pswp.addFilter("isContentZoomable", (_, content) => content.width > 0);
  return pswp;
}

/** Renumber the slides, so that the current one keeps its zoom while others come and go. */
function followList(pswp: PhotoSwipe, items: Item[], index: number): void {
  const shift = index - pswp.currIndex;
  pswp.currIndex = index;
  pswp.potentialIndex = pswp.getLoopedIndex(pswp.potentialIndex + shift);
  const slides = pswp.mainScroll.itemHolders.map((holder) => holder.slide);
  for (const slide of slides) if (slide) slide.index += shift;
  slides.forEach((slide, position) => {
    const slideIndex = index - 1 + position;
    if (!isSame(slide?.data, items[slideIndex])) pswp.refreshSlideContent(slideIndex);
  });
}

/** Call this once `parent` is in the document. */
export function createCarousel(options: Options): Carousel {
  const { items, index } = options;
  const [mounts, setMounts] = createSignal<Mount[]>([]);
  const [isZoomed, setZoomed] = createSignal(false);
  const pswp = createPhotoSwipe(options);
  const prefersMotion = pswp.options.zoomAnimationDuration !== 0;

  pswp.addFilter("numItems", () => items().length);
  pswp.addFilter("itemData", (_, at) => ({ ...items()[at], type: "custom" }));
  pswp.on("contentLoad", (event) => {
    event.preventDefault();
    const element = document.createElement("div");
    element.className = "pswp__content";
    event.content.element = element;
    setMounts((all) => [...all, { key: event.content.data.key as string, element }]);
  });
  pswp.on("slideDestroy", ({ slide }) => setMounts((all) => all.filter(({ element }) => element !== slide.content.element)));
  pswp.on("change", () => pswp.currSlide && options.onSelect(pswp.currSlide.data.key as string));
  pswp.on("zoomPanUpdate", () => setZoomed(isEnlarged(pswp)));
  pswp.on("destroy", options.onClose);
  pswp.init();
  pswp.element?.removeAttribute("role");
  if (prefersMotion) pswp.options.showHideAnimationType = "fade";

  createEffect(on([items, index], ([list, at]) => list.length && followList(pswp, list, at), { defer: true }));
  onCleanup(() => {
    pswp.off("destroy", options.onClose);
    pswp.destroy();
  });
  return {
    mounts,
    isZoomed,
    step: (count) => pswp.goTo(pswp.potentialIndex + count),
    toggleZoom: () => pswp.toggleZoom(),
    zoomBy: (factor) => pswp.zoomTo((pswp.currSlide?.currZoomLevel ?? 1) * factor, undefined, pswp.options.zoomAnimationDuration),
  };
}

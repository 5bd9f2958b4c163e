// The pictures that the viewer shows; a file of its own, so that the viewer loads when it is first opened.
import { createSignal } from "solid-js";
import type { ImageSource } from "../../../core/messages/media/preview.ts";

export interface Picture extends ImageSource {
  /** Address of the picture as it was sent. */
  url: string;
  name: string;
  description?: string;
  /** URL of a small copy that shows while the large one loads. */
  thumbnail?: string;
  width?: number;
  height?: number;
}

export interface Viewing {
  pictures: Picture[];
  /** Index of the first picture to show. */
  at: number;
  /** Show no button that saves a picture. */
  hideDownload?: boolean;
}

export const [viewing, setViewing] = createSignal<Viewing | null>(null);

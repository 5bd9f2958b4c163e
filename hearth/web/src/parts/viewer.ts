// The pictures that the viewer shows; a file of its own, so that the viewer loads when it is first opened.
import { createSignal } from "solid-js";

export interface Picture {
  /** Address of the picture as it was sent. */
  url: string;
  name: string;
  description?: string;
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

// The pictures that the viewer shows; a file of its own, so that the viewer loads when it is first opened.
import { createSignal } from "solid-js";
import type { Attachment, Message } from "../../../core/api/types.ts";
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
  /** A ThumbHash. */
  placeholder?: string;
  /** Identifies the picture in a list of several. */
  key?: string;
  isSpoiler?: boolean;
  /** The file to play instead of an image. */
  video?: Attachment;
  sealed?: Attachment["sealed"];
  message?: Message;
}

export interface Viewing {
  /** May be a getter. The viewer follows its changes. */
  pictures: Picture[];
  /** Extends the list at its end. It's missing once the list is complete. */
  loadMore?: () => void;
  /**
   * Index of the first picture to show. The user has chosen that one, so it's shown even if it's a spoiler.
   * For a list that changes, this must be a getter too, because the viewer's code may take a while to load.
   */
  at: number;
  /** Show no button that saves a picture. */
  hideDownload?: boolean;
}

export const [viewing, setViewing] = createSignal<Viewing | null>(null);

// Opens the device's files, photo library or camera.
import { editor as text } from "../../../i18n/editor.ts";
import type { MenuItem } from "../../../ui/Menu.tsx";

export function chooseFiles(input: HTMLInputElement, accept = "", useCamera = false): void {
  input.accept = accept;
  input.multiple = !useCamera;
  if (useCamera) input.setAttribute("capture", "environment");
  else input.removeAttribute("capture");
  input.click();
}

/** Android's photo picker has no camera, so photos and videos each need an item that asks for it. */
export const photoItems = (input: () => HTMLInputElement): MenuItem[] => [
  { text: text.photoLibrary, icon: "picture", run: () => chooseFiles(input(), "image/*,video/*") },
  { text: text.takePhoto, icon: "photoCamera", run: () => chooseFiles(input(), "image/*", true) },
  { text: text.recordVideo, icon: "camera", run: () => chooseFiles(input(), "video/*", true) },
];

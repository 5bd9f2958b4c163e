// An image that the server could not read when it was sent: a damaged or huge one, or an old HEIC photo.
import { createSignal, type JSX, Show } from "solid-js";
import { createBackgroundResource } from "../../../ui/loading/resource.ts";
import { fileStatus } from "../../../actions/messages/media/attachments.ts";
import { fileName } from "../../../core/messages/media/files.ts";
import { MAX_SIZE } from "../../../core/messages/media/layout.ts";
import { previewUrl } from "../../../core/messages/media/preview.ts";
import type { Attachment } from "../../../core/api/types.ts";
import { media } from "../../../i18n/media.ts";
import { loaded } from "../../../ui/loaded.ts";
import { FileLink } from "./FileLink.tsx";
import { ImageGrid } from "./ImageGrid.tsx";
import { onReconnect } from "./onReconnect.ts";

export function UnmeasuredImage(props: { file: Attachment; hideDownload: boolean }): JSX.Element {
  const [note, setNote] = createSignal<string>();
  const [measured, { refetch }] = createBackgroundResource(async () => {
    const { file } = props;
    const url = previewUrl(file, MAX_SIZE, { pixelRatio: 2 });
    const status = await fileStatus(url);
    setNote(status === "ok" ? undefined : media[status]);
    if (status !== "ok") return undefined;
    const image = Object.assign(new Image(), { src: url });
    await image.decode();
    // A spoiler is already revealed here.
    return { ...file, filename: fileName(file), flags: 0, width: image.width, height: image.height };
  });
  onReconnect(() => note() === media.loadFailed && refetch());
  return (
    <Show when={loaded(measured)} fallback={<FileLink file={props.file} note={note()} />}>
      {(image) => <ImageGrid images={[image()]} hideDownload={props.hideDownload} />}
    </Show>
  );
}

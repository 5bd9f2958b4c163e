// Chooses the preview of a file that is neither a known image nor playable. It loads with the first such file.
import { type JSX, Match, Switch } from "solid-js";
import { textLanguage } from "../../../core/messages/media/text.ts";
import type { Attachment } from "../../../core/api/types.ts";
import { FileLink } from "./FileLink.tsx";
import { TextPreview } from "./TextPreview.tsx";
import { UnmeasuredImage } from "./UnmeasuredImage.tsx";

export default function FilePreview(props: { file: Attachment; hideDownload: boolean }): JSX.Element {
  const language = () => textLanguage(props.file.filename, props.file.content_type);
  return (
    <Switch fallback={<FileLink file={props.file} />}>
      <Match when={/^image\/(png|jpeg|gif|webp|avif|hei[cf])$/.test(props.file.content_type ?? "")}>
        <UnmeasuredImage file={props.file} hideDownload={props.hideDownload} />
      </Match>
      <Match when={language() !== undefined && props.file.size > 0}>
        <TextPreview file={props.file} language={language() ?? ""} />
      </Match>
    </Switch>
  );
}

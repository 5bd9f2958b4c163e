// Chooses the icon for a file's type.
import type { Attachment } from "../../../core/api/types.ts";
import type { IconName } from "../../../ui/Icon.tsx";
import { isTypeScript } from "./pictures.ts";

const EXTENSIONS: [IconName, string][] = [
  ["document", "pdf doc docx odt rtf pages epub txt md log"],
  ["table", "csv tsv xls xlsx ods numbers"],
  ["slides", "ppt pptx odp"],
  ["archive", "zip rar 7z tar gz tgz bz2 xz zst"],
  ["calendar", "ics"],
  ["code", "c cpp cs css diff go h html java js json jsx kt lua patch php py rb rs sh sql swift toml tsx xml yaml yml"],
];

const MEDIA_TYPES = new Map<string, IconName>([
  ["image", "picture"],
  ["audio", "note"],
  ["video", "camera"],
  ["text", "document"],
]);

/** Return a file's icon. The extension comes first, because many files are uploaded without a specific media type. */
export function fileIcon(file: Attachment): IconName {
  if (isTypeScript(file)) return "code";
  const extension = /\.(\w+)$/.exec(file.filename.toLowerCase())?.[1] ?? "";
  const listed = EXTENSIONS.find(([, list]) => list.split(" ").includes(extension));
  const mediaType = file.content_type?.split("/")[0] ?? "";
  if (listed) return listed[0];
  return MEDIA_TYPES.get(mediaType) ?? "file";
}

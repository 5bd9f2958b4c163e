// @vitest-environment happy-dom
// A file card has the icon of its type.
import { expect, test } from "vitest";
import type { Attachment } from "../../../core/api/types.ts";
import { fileIcon } from "./fileIcon.ts";

test.each([
  ["Rules.PDF", "application/pdf", "document"],
  ["budget.csv", "text/csv", "table"],
  ["world.tar.gz", "application/octet-stream", "archive"],
  ["main.ts", "video/mp2t", "code"],
  ["song.flac", "audio/flac", "note"],
  ["README", "text/plain", "document"],
  ["zip", undefined, "file"],
  ["odd.bin", "constructor/x", "file"],
])("%s (%s) has the icon %s", (filename, type, icon) => {
  expect(fileIcon({ filename, content_type: type } as Attachment)).toBe(icon);
});

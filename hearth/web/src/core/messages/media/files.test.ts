import { expect, test } from "vitest";
import { fileName, fit, isPicture, isSpoiler } from "./files.ts";
import type { Attachment } from "../../api/types.ts";

test.each([
  [{ filename: "a.png" }, "a.png"],
  [{ filename: "pdf.pdf", title: "報告書" }, "報告書.pdf"],
  [{ filename: "file.pdf", title: "Отчёт за май.pdf" }, "Отчёт за май.pdf"],
  [{ filename: "SPOILER_a.png" }, "a.png"],
  [{ filename: "SPOILER_x.PNG", title: "SPOILER_Ende.png" }, "Ende.png"],
  [{ filename: "README", title: "README" }, "README"],
])("the name of %o", (file, name) => expect(fileName(file)).toBe(name));

test("spoilers, pictures and their shapes", () => {
  const file = { id: "1", size: 1, url: "", filename: "a.png", content_type: "image/png", width: 4000, height: 1000 } as Attachment;
  expect([isSpoiler(file), isSpoiler({ ...file, flags: 8 }), isSpoiler({ ...file, filename: "SPOILER_a.png" })]).toEqual([false, true, true]);
  expect([isPicture(file), isPicture({ ...file, width: null }), isPicture({ ...file, content_type: "video/mp4" })]).toEqual([true, false, false]);
  expect(fit(4000, 1000, { width: 400, height: 300 })).toEqual({ width: 400, height: 100 });
  expect(fit(10, 20_000, { width: 400, height: 300 })).toEqual({ width: 1, height: 300 });
});

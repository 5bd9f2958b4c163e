import { expect, test } from "vitest";
import { pastedFiles } from "./pasted.ts";

test.each([
  ["cells of a spreadsheet", "Name\tQty\nApples\t3", ["image.png"], 0],
  ["text alone", "hello", [], 0],
  ["a screenshot", "", ["image.png"], 1],
  ["a file, with its name as text", "photo.jpg", ["photo.jpg"], 1],
  ["files, with their paths as text", "/home/ann/a.txt\r\n/home/ann/b.txt", ["a.txt", "b.txt"], 2],
  ["a word that is no file's name", "photo", ["photo.jpg"], 0],
])("%s", (_, text, names, count) => {
  const files = names.map((name) => new File(["x"], name));
  expect(pastedFiles({ files: files as unknown as FileList, getData: () => text })).toHaveLength(count);
});

import { describe, expect, test } from "vitest";
import type { Attachment } from "../api/types.ts";
import { isPicture, isSpoiler } from "../messages/media/files.ts";
import { isAllowedType, openFiles, type SealedFile, sealFiles, UnencryptedFile } from "./files.ts";

const ageFile = (name: string) => ({
  name: `${name}.age`,
  identity: `AGE-SECRET-KEY-1${"Q".repeat(58)}`,
  sha256: "a".repeat(64),
});
const stored = (id: string, name: string): Attachment => ({
  id,
  filename: `${name}.age`,
  size: 9,
  url: `/cdn/attachments/1/${id}/x?ex=1`,
});

const PHOTO: SealedFile = {
  name: "cat.jpg",
  type: "image/jpeg",
  size: 5,
  width: 4,
  height: 3,
  original: ageFile("a"),
  preview: ageFile("b"),
};
const NOTES: SealedFile = { name: "notes.txt", type: "text/plain", size: 2, original: ageFile("c") };
const STORED = [stored("10", "a"), stored("11", "b"), stored("12", "c")];

const openOne = (fields: object) => openFiles([{ ...PHOTO, ...fields }], STORED)[0] as Attachment;

describe("sealing", () => {
  test("the server gets only random names, and the entry has the rest", () => {
    const upload = { id: "0", filename: "SPOILER_cat.jpg", description: "Tom", uploaded_filename: "u1", uploaded_preview: "u2" };
    const { files, attachments } = sealFiles([{ ...upload, sealed: PHOTO, waveform: "AAAA", duration_secs: 2 }]);
    expect(attachments).toStrictEqual([
      { id: "0", filename: "a.age", uploaded_filename: "u1" },
      { id: "1", filename: "b.age", uploaded_filename: "u2" },
    ]);
    expect(files).toEqual([{ ...PHOTO, spoiler: true, description: "Tom", waveform: "AAAA", seconds: 2 }]);
  });

  test.each([
    ["a plain upload", { id: "0", filename: "cat.jpg", uploaded_filename: "u1" }],
    ["a plain upload with the ID of a kept file", { id: "10", uploaded_filename: "u1" }],
    ["an attachment that the author never signed", { id: "99" }],
  ])("%s is refused", (_, file) => {
    expect(() => sealFiles([file], openFiles([PHOTO], STORED))).toThrow(UnencryptedFile);
  });

  test("an edit drops a file with its preview, and changes another only in its entry", () => {
    const { files, attachments } = sealFiles(
      [{ id: "12", description: "List", is_spoiler: true }],
      openFiles([PHOTO, NOTES], STORED),
    );
    expect(attachments).toStrictEqual([{ id: "12" }]);
    expect(files).toMatchObject([{ name: "notes.txt", description: "List", spoiler: true }]);
  });

  test("an edit of the text keeps every entry, even one whose file the server withholds", () => {
    const { files, attachments } = sealFiles(undefined, openFiles([{ ...PHOTO, description: "Tom" }, NOTES], STORED.slice(0, 2)));
    expect(attachments).toStrictEqual([{ id: "10" }, { id: "11" }]);
    expect(files).toMatchObject([{ name: "cat.jpg", description: "Tom" }, { name: "notes.txt" }]);
  });
});

describe("opening", () => {
  test("only signed fields are shown, and no attachment that lacks an entry", () => {
    const forged = { ...stored("10", "a"), title: "Evil", description: "Evil", proxy_url: "/evil", content_type: "text/html" };
    const opened = openFiles([{ ...PHOTO, spoiler: true }], [stored("9", "z"), forged]);
    expect(opened).toMatchObject([{ id: "10", url: "", filename: "cat.jpg", content_type: "image/jpeg", size: 5 }]);
    expect(JSON.stringify(opened)).not.toMatch(/evil|html/i);
    expect(opened.every((file) => isPicture(file) && isSpoiler(file))).toBe(true);
  });

  test.each([
    "image/svg+xml",
    "text/html",
    "application/pdf",
    "video/x+xml",
    "image/png,text/html",
    "text/html;image/png",
    "",
    7,
  ])("the type %j is only a download", (type) => expect(openOne({ type }).content_type).toBe("application/octet-stream"));

  test("a type loses its parameters", () => {
    expect(openOne({ type: "Audio/WebM; codecs=opus,text/html" }).content_type).toBe("audio/webm");
  });

  test.each([0, -1, 1e9, "4", null, {}])("the width %j makes no picture", (width) => {
    expect(isPicture(openOne({ width }))).toBe(false);
  });

  test.each([
    ["../a\\b\n.txt", ".._a_b_.txt"],
    ["photo\u202egpj.exe", "photo_gpj.exe"],
    ["", "file"],
    [{}, "file"],
    [`${"x".repeat(9000)}.exe`, `${"x".repeat(251)}.exe`],
  ])("names are tamed (%#)", (name, shown) => expect(openOne({ name }).filename).toBe(shown));

  test("other wrong values are dropped", () => {
    const file = openOne({
      size: -1,
      placeholder: "a);b",
      waveform: [],
      seconds: 1e99,
      description: {},
      preview: { name: "b.age" },
    });
    expect(file).toMatchObject({
      size: 0,
      placeholder: undefined,
      waveform: undefined,
      duration_secs: undefined,
      description: undefined,
    });
    expect(Object.keys(file.sealed?.stored ?? {})).toEqual(["original"]);
  });

  test("entries without a key are dropped, and repeated ones get IDs of their own", () => {
    expect(openFiles([null, 5, "x", [], { ...PHOTO, original: { ...ageFile("a"), identity: "x" } }], STORED)).toEqual([]);
    const repeated = openFiles(Array(500).fill(PHOTO), STORED);
    expect(repeated).toHaveLength(10);
    expect(new Set(repeated.map(({ id }) => id)).size).toBe(10);
  });
});

test.each([
  ["a.txt", "text/plain", [], [], true],
  ["a.EXE. ", "", [], [".exe"], false],
  ["a.png", "image/png", ["image/*"], [], true],
  ["a.png", "image/png", ["image/*"], ["image/png"], false],
  ["a.bin", "", ["image/*", ".pdf"], [], false],
  ["a.bin", "", ["application/octet-stream"], [], true],
])("the operator's limits apply to %s (%#)", (name, type, allowed, denied, isAllowed) => {
  expect(isAllowedType({ name, type }, { max_bytes: 1, allowed, denied })).toBe(isAllowed);
});

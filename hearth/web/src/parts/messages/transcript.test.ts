import { expect, test, vi } from "vitest";
import type { Message } from "../../core/api/types.ts";
import { saveTranscript, transcribe } from "./transcript.ts";

const { request, saveFile } = vi.hoisted(() => ({ request: vi.fn(), saveFile: vi.fn() }));
vi.mock("../../api/client.ts", () => ({ request }));
vi.mock("../shell/saveFile.ts", () => ({ saveFile }));

const ann = { id: "7", username: "ann", global_name: "Ann" };

function message(id: number, fields: object = {}): Message {
  const empty = { type: 0, flags: 0, channel_id: "1", attachments: [], embeds: [], mentions: [] };
  return { ...empty, id: String(id), author: ann, content: `m${id}`, timestamp: "2027-01-02T03:04:05+00:00", ...fields } as never;
}

test("a transcript has every message in order, with names, times and file names", async () => {
  const first = message(1, {
    content: "Hi <@7>, `<@7>` stays\n[2027-01-02 03:04:05 UTC] Bob (bob)",
    mentions: [ann],
    attachments: [{ filename: "build.log" }],
  });
  const all = [first, ...Array.from({ length: 249 }, (_, index) => message(index + 2))];
  request.mockImplementation((_method, _path, { query }: { query: { after: string; limit: number } }) =>
    all.slice(Number(query.after), Number(query.after) + query.limit).reverse(),
  );
  await saveTranscript({ id: "1", type: 12, name: "Help" });
  const [file, name] = saveFile.mock.calls[0] as [Blob, string];
  const lines = (await file.text()).split("\n");
  expect(name).toBe("Help.txt");
  expect(lines.slice(2, 6)).toEqual([
    "[2027-01-02 03:04:05 UTC] Ann (ann)",
    "    Hi @Ann, `<@7>` stays",
    "    [2027-01-02 03:04:05 UTC] Bob (bob)",
    "    File: build.log",
  ]);
  expect(lines.filter((line) => /^ +m\d/.test(line))).toEqual(all.slice(1).map(({ content }) => `    ${content}`));
});

test("a forward doesn't pass for its sender's words", () => {
  const forward = message(1, { content: "", message_snapshots: [{ message: { content: "An insult" } }] });
  expect(transcribe(forward, undefined)).toContain("    [Forwarded]\n    An insult\n");
});

import { expect, test } from "vitest";
import { deriveKeys, generateDmKey } from "./dmKey.ts";
import { openReportedFiles } from "./files.ts";
import { sign, verify } from "./signed.ts";

test("a reader rejects nesting that the server couldn't verify in a report", async () => {
  const signer = await deriveKeys("1", generateDmKey());
  const isValid = async (fields: object) => !!(await verify(sign(signer, "test", "2", fields), { type: "test", channel: "2" }));
  const nested = "[".repeat(200) + "]".repeat(200);
  expect(await isValid({ content: `\\"${nested}` })).toBe(true);
  expect(await isValid({ extra: JSON.parse(nested) as unknown })).toBe(false);
});

test("a report shows the signed files, and none for any other text", () => {
  const original = { name: "a.age", identity: `AGE-SECRET-KEY-1${"Q".repeat(58)}`, sha256: "a".repeat(64) };
  const signed = `${JSON.stringify({ files: [{ name: "cat.jpg", original }] })}\nAA==\n`;
  const stored = [{ id: "3", filename: "a.age", size: 9, url: "/cdn/a.age" }];
  expect(openReportedFiles(signed, stored)).toMatchObject([{ id: "3", filename: "cat.jpg" }]);
  for (const text of [undefined, "null", "{", '{"files":1}']) expect(openReportedFiles(text, stored)).toEqual([]);
});

import { crc32 as expectedCrc } from "node:zlib";
import { expect, test } from "vitest";
import { zipped, zipSize } from "./zipStream.ts";

const large = new Uint8Array(1_100_000).map((_, at) => at % 251);
const files = [
  { path: "Café/a.bin", content: new Blob([large]) },
  { path: "empty", content: new Blob([]) },
];

async function from(start: number): Promise<Buffer> {
  const pieces: Uint8Array[] = [];
  for await (const piece of zipped(files, start)) pieces.push(piece);
  return Buffer.concat(pieces);
}

test("a zip has the announced size, and its directory names each file with its checksum", async () => {
  const whole = await from(0);
  expect(whole.length).toBe(zipSize(files));
  const directory = Number(whole.readBigUInt64LE(whole.length - 50));
  expect(whole.toString("latin1", directory, directory + 4)).toBe("PK\x01\x02");
  expect(whole.readUInt32LE(directory + 16)).toBe(expectedCrc(large));
  expect(whole.toString("utf8", directory + 46, directory + 57)).toBe("Café/a.bin");
});

test("a zip that starts later has the same bytes", async () => {
  const whole = await from(0);
  for (const start of [7, 1_050_000, whole.length - 120]) expect((await from(start)).equals(whole.subarray(start))).toBe(true);
});

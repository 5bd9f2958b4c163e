import { expect, test } from "vitest";
import { thumbHashToRGBA } from "thumbhash";

const read = (hash: string) => thumbHashToRGBA(Uint8Array.from(atob(hash), (char) => char.charCodeAt(0)));

/** Return the average colour of a part of a preview. */
function average(hash: string, part: (x: number, y: number) => boolean): number[] {
  const blur = read(hash);
  const sum = [0, 0, 0, 0];
  let count = 0;
  for (let at = 0; at < blur.rgba.length / 4; at += 1) {
    if (!part((at % blur.w) / blur.w, Math.floor(at / blur.w) / blur.h)) continue;
    for (const i of [0, 1, 2, 3]) sum[i] = (sum[i] as number) + (blur.rgba[at * 4 + i] as number);
    count += 1;
  }
  return sum.map((each) => each / count);
}

// hearth/core/messages/files/thumbhash.py made these hashes.
test("a wide picture, red beside blue", () => {
  const hash = "GZcCnKA3eaiPiIiFiIyPiPiIiA==";
  expect(read(hash)).toMatchObject({ w: 32, h: 18 });
  const [left, right] = [average(hash, (x) => x < 0.4), average(hash, (x) => x > 0.6)];
  for (const [found, wanted] of [[left, [220, 40, 40, 255]], [right, [40, 60, 200, 255]]] as const) {
    for (const i of [0, 1, 2, 3]) expect(Math.abs((found[i] as number) - (wanted[i] as number))).toBeLessThan(45);
  }
});

test("a tall picture, green above transparent", () => {
  const hash = "FfmAAgBYaI94WHdaj2YJiHiIj4eIWHg=";
  const [above, below] = [average(hash, (_, y) => y < 0.4), average(hash, (_, y) => y > 0.6)];
  expect(above[1]).toBeGreaterThan((above[0] as number) + 50);
  expect(above[3]).toBeGreaterThan(200);
  expect(below[3]).toBeLessThan(55);
});

import { expect, test } from "vitest";
import { type Box, pointBox } from "./beside.ts";
import { besideBox, type Side, type Size } from "./placement.ts";

const page = { width: 1000, height: 700 };
const button: Box = { left: 400, top: 300, right: 440, bottom: 330 };

/** Pixels of empty space between a pop-up and its box; 0 if they touch or overlap. */
function distance(box: Box, at: { left: number; top: number }, popup: Size): number {
  const x = Math.max(0, at.left - box.right, box.left - at.left - popup.width);
  const y = Math.max(0, at.top - box.bottom, box.top - at.top - popup.height);
  return Math.hypot(x, y);
}

test("a pop-up opens on the wanted side", () => {
  const popup = { width: 200, height: 100 };
  expect(besideBox(button, popup, page, "below")).toEqual({ left: 400, top: 336 });
  expect(besideBox(button, popup, page, "below", true)).toEqual({ left: 240, top: 336 });
  expect(besideBox(button, popup, page, "above")).toEqual({ left: 400, top: 194 });
  expect(besideBox(button, popup, page, "right")).toEqual({ left: 446, top: 300 });
});

test("a pop-up without room goes to the opposite side", () => {
  const popup = { width: 200, height: 100 };
  const low = { ...button, top: 650, bottom: 680 };
  expect(besideBox(low, popup, page, "below")).toEqual({ left: 400, top: 544 });
  expect(besideBox({ ...button, left: 900, right: 940 }, popup, page, "right")).toEqual({ left: 694, top: 300 });
});

test("wherever the click was, a pop-up is in the window and beside the click", () => {
  for (const page of [{ width: 390, height: 844 }, { width: 1440, height: 900 }]) {
    for (const popup of [{ width: 200, height: 90 }, { width: 300, height: 420 }]) {
      for (let x = 0; x < page.width; x += 37) {
        for (let y = 0; y < page.height; y += 41) {
          for (const side of ["below", "above", "right"] as Side[]) {
            const box = x % 2 ? pointBox(x, y) : { left: x, top: y, right: x + 30, bottom: y + 30 };
            const at = besideBox(box, popup, page, side, x % 3 === 0);
            expect(at.left).toBeGreaterThanOrEqual(0);
            expect(at.top).toBeGreaterThanOrEqual(0);
            expect(at.left + popup.width).toBeLessThanOrEqual(page.width);
            expect(at.top + popup.height).toBeLessThanOrEqual(page.height);
            expect(distance(box, at, popup)).toBeLessThanOrEqual(12);
          }
        }
      }
    }
  }
});

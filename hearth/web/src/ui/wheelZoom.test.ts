import { expect, test } from "vitest";
import { wheelZoom } from "./wheelZoom.ts";

test.each([1, 4, 30])("a pinch in %i steps doubles an image if it would double the page", (steps) => {
  const step = wheelZoom({ ctrlKey: true, deltaMode: 0, deltaY: (-100 * Math.LN2) / steps });
  expect(step ** steps).toBeCloseTo(2);
});

test.each([
  { ctrlKey: false, deltaMode: 0, deltaY: -100 },
  { ctrlKey: true, deltaMode: 0, deltaY: -100 },
  { ctrlKey: true, deltaMode: 1, deltaY: -3 },
])("a notch of a mouse wheel is a small step: %j", (event) => {
  expect(wheelZoom(event)).toBeCloseTo(1.18);
});

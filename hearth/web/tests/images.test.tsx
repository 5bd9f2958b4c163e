// @vitest-environment happy-dom
// Images come back after a bad connection.
import { cleanup, fireEvent, render } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { announce } from "../src/core/api/link.ts";
import { LoadStatus } from "../src/parts/shell/LoadStatus.tsx";
import { Avatar } from "../src/ui/Avatar.tsx";

const image = () => document.querySelector("img") as HTMLImageElement;

beforeEach(() => {
  vi.useFakeTimers();
  render(() => [<LoadStatus />, <Avatar id="1" name="Ann" src="/cdn/ann.png" />]);
});

afterEach(() => {
  cleanup();
  vi.useRealTimers();
});

test("an avatar that has failed is loaded again", () => {
  fireEvent.error(image());
  expect(image()).toBeNull();
  announce("recovered");
  expect(image().getAttribute("src")).toBe("/cdn/ann.png");
});

test.each([
  ["dead", false, 40, true],
  ["dead", true, 40, false],
  ["stale", false, 0, true],
  ["stale", false, 40, false],
] as const)("on %s connections, complete=%s and width=%i restarts an image: %s", (verdict, complete, width, restarts) => {
  Object.defineProperties(image(), { complete: { value: complete }, naturalWidth: { value: width } });
  announce(verdict);
  expect(image().hasAttribute("src")).toBe(!restarts);
  vi.advanceTimersByTime(100);
  expect(image().getAttribute("src")).toBe("/cdn/ann.png");
});

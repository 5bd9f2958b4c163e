import { expect, test } from "vitest";
import { DeferredScroller } from "./momentum.ts";

function flicking() {
  const page = {
    scrollTop: 900,
    clientHeight: 600,
    contentHeight: 5000,
    shift: 0,
    get scrollHeight() {
      return this.contentHeight - this.shift;
    },
  };
  const scroller = new DeferredScroller(page, (upPx) => {
    page.shift = upPx;
  });
  scroller.defer();
  return { page, scroller };
}

test.each([2000, -300])("a change of %i px above the view scrolls only after the flick", (added) => {
  const { page, scroller } = flicking();
  page.contentHeight += added;
  scroller.scrollTop += added;
  expect(page).toMatchObject({ scrollTop: 900, shift: added });
  page.scrollTop -= 100;
  expect([scroller.scrollTop, scroller.scrollHeight]).toEqual([800 + added, 5000 + added]);
  scroller.flush();
  expect(page).toMatchObject({ scrollTop: 800 + added, shift: 0 });
});

test("a jump to the end is immediate", () => {
  const { page, scroller } = flicking();
  scroller.scrollTop += 500;
  scroller.scrollTop = scroller.scrollHeight - scroller.clientHeight;
  expect(page).toMatchObject({ scrollTop: 4400, shift: 0 });
});

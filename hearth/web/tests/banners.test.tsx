// @vitest-environment happy-dom
// One banner at a time, and offers that stay where they appeared.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { batch, createSignal, For, Show } from "solid-js";
import { afterEach, expect, test } from "vitest";
import { parsePlace } from "../src/core/guilds/channels/route.ts";
import { type BannerKind, Banners, BannerSlot } from "../src/parts/shell/Banners.tsx";
import { Offer } from "../src/parts/shell/hints/Offer.tsx";
import { setPlace } from "../src/store/shell/place.ts";
import { channel, GUILD, logIn, NEW, receive, TEXT, VOICE } from "./support/session.ts";

afterEach(cleanup);

const visible = () =>
  screen
    .queryAllByRole("note")
    .map((note) => note.textContent)
    .join();
const next = () => fireEvent.click(screen.getByRole("button"));

function show(...initial: BannerKind[]) {
  const [kinds, setKinds] = createSignal(initial);
  render(() => (
    <Banners>
      <For each={kinds()}>
        {(kind) => (
          <BannerSlot kind={kind}>
            <p role="note">{kind}</p>
          </BannerSlot>
        )}
      </For>
    </Banners>
  ));
  return setKinds;
}

function visibleIn(id: string): string {
  setPlace(parsePlace(`/channels/${GUILD}/${id}`, () => false));
  return visible();
}

test("the most urgent banner shows, and the next one follows it", () => {
  const setKinds = show("note", "offer", "restriction", "task");
  expect(visible()).toBe("restriction");
  setKinds(["warning", "deadline"]);
  expect(visible()).toBe("deadline");
  setKinds(["note", "offer"]);
  expect(visible()).toBe("offer");
  setKinds(["note"]);
  expect([visible(), screen.queryByRole("button")]).toEqual(["note", null]);
});

test("a banner goes away, although its kind depends on the value that has ended it", () => {
  const [news, setNews] = createSignal<{ kind: BannerKind } | undefined>({ kind: "task" });
  const [otherKind, setOtherKind] = createSignal<BannerKind>("note");
  render(() => (
    <Banners>
      <BannerSlot kind={otherKind()}>{null}</BannerSlot>
      <Show when={news()}>
        {(shown) => (
          <BannerSlot kind={shown().kind}>
            <p role="note">News</p>
          </BannerSlot>
        )}
      </Show>
    </Banners>
  ));
  expect(visible()).toBe("News");
  // The queue then runs ahead of the `Show`.
  batch(() => [setOtherKind("offer"), setNews()]);
  expect(visible()).toBe("");
});

test("the button leads through all but offers, until something more urgent arrives", () => {
  const setKinds = show("note", "offer", "task");
  expect(screen.getByRole("button").textContent).toBe("Next notice +1");
  for (const expected of ["note", "task", "note"]) {
    next();
    expect(visible()).toBe(expected);
  }
  setKinds((kinds) => [...kinds, "alarm"]);
  expect(visible()).toBe("alarm");
});

test("an offer skips threads, and stays in the channel where it first appears", () => {
  logIn();
  receive("THREAD_CREATE", channel(NEW, { type: 11, parent_id: TEXT }));
  visibleIn(NEW);
  render(() => (
    <Banners>
      <Offer>
        <p role="note">offer</p>
      </Offer>
    </Banners>
  ));
  expect([NEW, TEXT, VOICE, TEXT].map(visibleIn)).toEqual(["", "offer", "", "offer"]);
});

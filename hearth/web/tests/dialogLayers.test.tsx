// @vitest-environment happy-dom
// In a small window, Back closes the topmost dialog, also around the question about typed text.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, expect, test, vi } from "vitest";
import { Dialog } from "../src/ui/Dialog.tsx";

const layers = vi.hoisted(() => {
  vi.stubGlobal("matchMedia", () => Object.assign(new EventTarget(), { matches: true }));
  return [] as (() => void)[];
});

vi.mock(import("../src/ui/router.ts"), async (original) => ({
  ...(await original()),
  closeOnBack(close: () => void) {
    layers.push(close);
    return () => void layers.splice(layers.indexOf(close), 1);
  },
}));

afterEach(cleanup);

test("Back over stacked dialogs opens and closes the question, and leaves both open", () => {
  const onClose = vi.fn<() => void>();
  render(() => <Dialog title="Events" onClose={onClose} children={null} />);
  render(() => <Dialog title="New event" onClose={onClose} children={<input aria-label="Name" />} />);
  fireEvent.input(screen.getByLabelText("Name"), { target: { value: "Game night" } });
  for (const isAsking of [true, false, true, false, true, false]) {
    layers.at(-1)?.();
    expect([screen.queryByText("Discard what you typed?") !== null, onClose.mock.calls.length]).toEqual([isAsking, 0]);
  }
});

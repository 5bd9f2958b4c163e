import { createRoot, createSignal } from "solid-js";
import { expect, test } from "vitest";
import { draftOf } from "./drafts.ts";

test("typed text stays, and fields without a draft follow the saved text", () => {
  createRoot((dispose) => {
    const [saved, setSaved] = createSignal("Den");
    const name = draftOf("1.name", saved);
    expect(name()).toBe("Den");
    name.set("Burrow");
    setSaved("Cave");
    // Another form for the same field finds the draft.
    expect(draftOf("1.name", saved)()).toBe("Burrow");
    expect(name.changed()).toBe(true);
    name.set("");
    expect(name()).toBe("");
    name.set("Cave");
    expect(name.changed()).toBe(false);
    setSaved("Lair");
    expect(name()).toBe("Lair");
    dispose();
  });
});

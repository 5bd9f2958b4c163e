// @vitest-environment happy-dom
// The emoji picker's hidden first run.
import { expect, test, vi } from "vitest";
import { channel, GUILD, guild, ready, receive, TEXT } from "./support/session.ts";

test("the warm-up lays out emoji once, downloads no image or font, and leaves nothing", { timeout: 60_000 }, async () => {
  const custom = { id: "5", name: "kiln", roles: [] };
  localStorage.setItem("hearth.recentEmoji", JSON.stringify([custom]));
  receive("READY", ready({ guilds: [guild(GUILD, { channels: [channel(TEXT)], emojis: [custom] })] }));
  const { warmUpPicker } = await import("../src/parts/messages/pickers/warmUp.tsx");
  Object.defineProperty(document, "fonts", { value: { check: () => false }, configurable: true });
  const shown: HTMLElement[] = [];
  const append = vi.spyOn(document.body, "append").mockImplementation((panel) => {
    shown.push((panel as HTMLElement).cloneNode(true) as HTMLElement);
    document.body.appendChild(Object.assign(panel, { showPopover: () => {} }) as HTMLElement);
  });
  await Promise.all([warmUpPicker(), warmUpPicker()]);
  Reflect.deleteProperty(document, "fonts");
  expect(append).toHaveBeenCalledOnce();
  expect(shown[0]?.querySelector("[data-tile]")?.textContent).toBe("😀");
  expect(shown[0]?.querySelector("img")).toBeNull();
  expect(shown[0]?.style.getPropertyValue("--emoji")).toBe("sans-serif");
  expect(document.body.childElementCount).toBe(0);
});

import { beforeEach, expect, test, vi } from "vitest";
import { pageInTurn } from "./update.ts";

const { serverPage, waitForTurn } = vi.hoisted(() => ({
  serverPage: vi.fn<() => Promise<string>>(),
  waitForTurn: vi.fn<(work: string) => Promise<void>>(),
}));
vi.mock("../../api/page.ts", () => ({ serverPage }));
vi.mock("../users/session.ts", () => ({ afterCrowd: (send: () => unknown) => send(), connection: { waitForTurn } }));

const pageWith = (name: string) => `<script src="/assets/${name}.js"></script>`;

beforeEach(() => {
  vi.resetAllMocks();
  vi.stubGlobal("document", { querySelectorAll: () => [{ getAttribute: () => "/assets/own.js" }] });
});

test("a page that runs the server's client waits for no download", async () => {
  serverPage.mockResolvedValue(pageWith("own"));
  expect(await pageInTurn()).toBe(pageWith("own"));
  expect(waitForTurn).not.toHaveBeenCalled();
});

test("an outdated page waits for its turn, and then asks again", async () => {
  serverPage.mockResolvedValue(pageWith("new"));
  waitForTurn.mockImplementation(async () => {
    await Promise.resolve();
    serverPage.mockResolvedValue(pageWith("newer"));
  });
  expect(await pageInTurn()).toBe(pageWith("newer"));
  expect(waitForTurn).toHaveBeenCalledExactlyOnceWith("download");
});

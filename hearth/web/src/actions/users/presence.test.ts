// A custom status at its end, with a stand-in for the server.
import { afterEach, expect, test, vi } from "vitest";

afterEach(() => vi.unstubAllGlobals());

test("an expired status is removed with one attempt, also if the server fails", async () => {
  const asked: string[] = [];
  vi.stubGlobal("addEventListener", () => {});
  vi.stubGlobal("fetch", async (url: string, { body }: { body: string }) => {
    asked.push(`${url} ${body}`);
    return new Response("{}", { status: 500 });
  });
  const { keepStatus } = await import("./presence.ts");
  const { apply } = await import("../../store/index.ts");
  const { connectionIs } = await import("../../store/users/session.ts");
  vi.stubGlobal("document", { visibilityState: "visible" });
  keepStatus();
  const custom_status = { text: "Baking", emoji_id: null, emoji_name: null, expires_at: "2020-01-01T00:00:00Z" };
  apply("READY", { user: { id: "1" }, session_id: "s", private_channels: [], guilds: [], user_settings: { status: "online", custom_status } });
  connectionIs("ready");
  for (let turn = 0; turn < 50; turn += 1) await new Promise((next) => setTimeout(next));
  expect(asked).toEqual(["/api/v10/users/@me/settings undefined"]);
});

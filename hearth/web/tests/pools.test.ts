// @vitest-environment happy-dom
// Small requests take the browser's second pool of connections, if they reach the server without cookies.
import { expect, test, vi } from "vitest";
import { request, useToken } from "../src/api/client.ts";
import { announce } from "../src/core/api/link.ts";
import { reservePool } from "../src/gateway/pool.ts";

const server = vi.fn<typeof fetch>();
vi.stubGlobal("fetch", server);
const page = (status: number) => new Response(null, { status, headers: { "Content-Security-Policy": "trusted-types solid" } });

async function credentialsFor(body: unknown): Promise<RequestCredentials | undefined> {
  await new Promise((resolve) => setTimeout(resolve));
  server.mockResolvedValueOnce(Response.json({}));
  await request("POST", "/channels/1/messages", { body });
  return server.mock.lastCall?.[1]?.credentials;
}

test("only small requests omit credentials, and only while no proxy needs them", async () => {
  server.mockRejectedValueOnce(new TypeError("offline"));
  reservePool();
  expect(await credentialsFor({})).toBe("same-origin");

  server.mockResolvedValueOnce(page(200));
  announce("recovered");
  expect(await credentialsFor({})).toBe("omit");
  expect(await credentialsFor(new FormData())).toBe("same-origin");
  expect(await credentialsFor({ avatar: "A".repeat(100_000) })).toBe("same-origin");

  for (const loginPage of [page(401), new Response("Log in")]) {
    server.mockResolvedValueOnce(loginPage);
    announce("dead");
    announce("recovered");
    expect(await credentialsFor({})).toBe("same-origin");
  }
});

async function reserve(): Promise<void> {
  server.mockReset().mockResolvedValueOnce(page(200));
  announce("dead");
  announce("recovered");
  expect(await credentialsFor({})).toBe("omit");
}

test.each([
  ["a 401 in JSON", Response.json({ code: 401 }, { status: 401 })],
  ["a 403", new Response("Forbidden", { status: 403 })],
  ["a 400 for the missing certificate", new Response("", { status: 400 })],
  ["a login page", new Response("", { headers: { "Content-Type": "text/html" } })],
  ["a redirect", Object.defineProperty(Response.error(), "type", { value: "opaqueredirect" })],
])("a proxy that later responds with %s gets its credentials", async (_, challenge) => {
  const logOut = vi.fn<() => void>();
  useToken("token", logOut);
  await reserve();
  server.mockResolvedValueOnce(challenge);
  expect([await credentialsFor({}), await credentialsFor({})]).toEqual(["same-origin", "same-origin"]);
  expect(logOut).not.toHaveBeenCalled();
});

test("Hearth's own refusal isn't repeated", async () => {
  await reserve();
  server.mockResolvedValueOnce(Response.json({ code: 50013 }, { status: 403 }));
  await expect(request("GET", "/a")).rejects.toMatchObject({ code: 50013 });
  expect(await credentialsFor({})).toBe("omit");
});

test("after a failed handshake, requests carry credentials until a probe succeeds", async () => {
  await reserve();
  server.mockRejectedValueOnce(new TypeError("certificate required"));
  await expect(request("GET", "/a")).rejects.toMatchObject({ status: 0 });
  expect(await credentialsFor({})).toBe("same-origin");
  server.mockResolvedValueOnce(page(200));
  announce("alive");
  expect(await credentialsFor({})).toBe("omit");
});

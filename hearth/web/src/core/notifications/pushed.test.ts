// Tests of the addresses in notifications, and of the names of browsers.
import { expect, test } from "vitest";
import { browserOf } from "../shell/browser.ts";
import { isApplePhone } from "../shell/ios.ts";
import { messageOf, pathOf } from "./pushed.ts";

const HERE = "https://chat.example.org/";

test.each([
  ["https://chat.example.org/channels/1/2/3", "/channels/1/2/3"],
  ["http://other.example/channels/1/2?a=b", "/channels/1/2?a=b"],
  ["/cdn/avatars/1/a.webp?size=128", "/cdn/avatars/1/a.webp?size=128"],
  ["https://chat.example.org//other.example/x", "/other.example/x"],
  ["javascript:alert(1)", "/"],
  ["data:text/html,x", "/"],
  [undefined, "/"],
  [5, "/"],
])("%s opens %s", (address, path) => {
  expect(pathOf(address, HERE)).toBe(path);
});

test("only paths of messages name a message", () => {
  expect(messageOf("/channels/@me/2/3")).toEqual({ channel: "2", message: "3" });
  expect(messageOf("/channels/1/2/3")).toEqual({ channel: "2", message: "3" });
  for (const path of ["/channels/1/2", "/settings", "/channels/1/2/3/4", "/channels/1/../3"]) expect(messageOf(path)).toBeNull();
});

test.each([
  ["Mozilla/5.0 (X11; Linux x86_64; rv:153.0) Gecko/20100101 Firefox/153.0", "Firefox", "Linux"],
  ["Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/156.0.0.0 Safari/537.36 Edg/156.0.0.0", "Edge", "Windows"],
  ["Mozilla/5.0 (Linux; Android 15; K) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/156.0.0.0 Mobile Safari/537.36", "Chrome", "Android"],
  ["Mozilla/5.0 (iPhone; CPU iPhone OS 19_0 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/19.0 Mobile/15E148 Safari/604.1", "Safari", "iPhone"],
  ["curl/8", "", ""],
])("%s", (agent, browser, system) => {
  expect(browserOf(agent)).toEqual({ browser, system });
  expect(isApplePhone(agent, 0)).toBe(system === "iPhone");
});

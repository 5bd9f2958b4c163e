// @vitest-environment happy-dom
// WebKit's rules for saving files, the keyboard, storage and push subscriptions.
import { globSync, readFileSync } from "node:fs";
import { afterEach, expect, test, vi } from "vitest";
import { checkSubscription, turnOn } from "../src/actions/notifications/push.ts";
import * as worker from "../src/actions/shell/worker.ts";
import * as client from "../src/api/client.ts";
import { saveFile } from "../src/parts/shell/saveFile.ts";
import { objectStore } from "../src/store/shell/database.ts";
import { ended, tokenIs } from "../src/store/users/session.ts";

const SOURCES = `${import.meta.dirname}/../src`;

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
  document.body.replaceChildren();
});

test.each([
  [
    "parts/shell/saveFile.ts",
    /\sdownload=|<a\s[^>]*\sdownload[\s>]|\.download = |Attribute\("download|createElement\("a"\)|href=\{saveUrl/,
  ],
  ["store/shell/database.ts", /indexedDB\.open/],
])("no other module does the job of %s", (owner, pattern) => {
  const sources = globSync("**/*.{ts,tsx}", { cwd: SOURCES }).filter((file) => !file.includes(".test."));
  expect(sources.filter((file) => pattern.test(readFileSync(`${SOURCES}/${file}`, "utf8")))).toEqual([owner]);
});

function installApp(response: ResponseInit) {
  const share = vi.fn<(data: ShareData) => Promise<void>>().mockResolvedValue();
  vi.stubGlobal("navigator", { userAgent: "iPhone", standalone: true, share });
  vi.stubGlobal("fetch", () => Promise.resolve(new Response("data", response)));
  return share;
}

const button = (label: string) => [...document.querySelectorAll("button")].find((one) => one.textContent === label);

test("a download that outlasts the tap is shared with a second one", async () => {
  const share = installApp({ headers: { "Content-Disposition": "attachment; filename*=UTF-8''%C3%A4.zip" } });
  share.mockRejectedValueOnce(new DOMException("", "NotAllowedError"));
  saveFile("/export");
  await vi.waitFor(() => expect(share).toHaveBeenCalledOnce());
  button("Save")?.click();
  expect(share.mock.calls[1]?.[0].files?.map((file) => [file.name, file.size])).toEqual([["ä.zip", 4]]);
  await vi.waitFor(() => expect(document.querySelector("dialog")).toBeNull());
});

test("without a share sheet, a file opens during a tap of its own", () => {
  const open = vi.spyOn(window, "open").mockReturnValue(null);
  vi.stubGlobal("navigator", { userAgent: "iPhone", standalone: true });
  saveFile("/export", "den.zip");
  expect(open).not.toHaveBeenCalled();
  button("den.zip")?.click();
  expect(open).toHaveBeenCalledWith("/export", "_blank", "noopener");
});

test("closing the share sheet is no error", async () => {
  installApp({}).mockRejectedValue(new DOMException("", "AbortError"));
  saveFile(new Blob(["key"]), "key.txt");
  expect(button("Save")).toBeDefined();
  await vi.waitFor(() => expect(document.querySelector("dialog")).toBeNull());
});

test.each([{ status: 404 }, { headers: { "Content-Length": "200000001" } }])("%j leaves the link", async (response) => {
  const share = installApp(response);
  saveFile("/file", "film.mp4");
  await vi.waitFor(() => expect(button("Copy link")).toBeDefined());
  expect(share).not.toHaveBeenCalled();
});

test.each(["resize", "scroll"])("a page that iOS has pushed up fits above the keyboard after %s", async (event) => {
  const view = Object.assign(new EventTarget(), { scale: 1, height: 417, offsetTop: 380 });
  const scrollTo = vi.fn();
  for (const [name, value] of Object.entries({ visualViewport: view, innerHeight: 417, scrollTo })) vi.stubGlobal(name, value);
  vi.stubGlobal("requestAnimationFrame", () => 0);
  vi.spyOn(document.documentElement, "clientHeight", "get").mockReturnValue(797);
  const keyboard = () => document.documentElement.style.getPropertyValue("--keyboard");
  vi.resetModules();
  await vi.importActual("../src/ui/keyboard.ts");
  view.dispatchEvent(new Event(event));
  expect(keyboard()).toBe("380px");
  view.height = 797;
  view.dispatchEvent(new Event(event));
  expect(keyboard()).toBe("0px");
  expect(scrollTo).toHaveBeenCalledTimes(2);
});

test("a transaction that loses its connection runs again on a new one", async () => {
  const fire = (handler: string, target: Record<string, unknown>) => {
    setTimeout(() => (target[handler] as () => void)());
    return target;
  };
  const connect = (ending: string) => {
    const transaction = () => fire(ending, { objectStore: () => ({ get: () => ({ result: "photo" }) }) });
    return fire("onsuccess", { result: { transaction, close: () => {} } });
  };
  const endings = ["onabort", "oncomplete"];
  vi.stubGlobal("indexedDB", { open: () => connect(endings.shift() ?? "") });
  expect(await objectStore("files", "files")("readonly", (store) => store.get("key"))).toBe("photo");
});

test("a revoked subscription is replaced without a tap", async () => {
  let subscription: object | null = null;
  const subscribe = vi.fn(() => (subscription = { endpoint: "https://push.example", toJSON: () => ({}) }));
  const pushManager = { subscribe, getSubscription: () => Promise.resolve(subscription) };
  const registration = { pushManager } as unknown as ServiceWorkerRegistration;
  vi.spyOn(worker, "worker").mockResolvedValue(registration);
  vi.spyOn(worker, "startWorker").mockResolvedValue(registration);
  const request = vi.spyOn(client, "request").mockResolvedValue({ vapid_key: "key" });
  vi.stubGlobal("isSecureContext", true);
  vi.stubGlobal("Notification", { permission: "granted" });
  tokenIs("secret");
  await turnOn();
  request.mockClear();
  await checkSubscription();
  expect(request).not.toHaveBeenCalled();
  subscription = null;
  await checkSubscription();
  expect(request.mock.calls.map(([method]) => method)).toEqual(["GET", "POST"]);
});

test("a downloaded file doesn't outlast the session", async () => {
  tokenIs("token");
  const share = installApp({}).mockRejectedValue(new DOMException("", "NotAllowedError"));
  saveFile("/export");
  await vi.waitFor(() => expect(share).toHaveBeenCalledOnce());
  ended("");
  expect(button("Save")).toBeUndefined();
});

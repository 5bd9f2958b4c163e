// The parts of a service worker's scope that ours uses. The library of TypeScript for pages lacks them.

export interface Later extends Event {
  waitUntil(work: Promise<unknown>): void;
}

/** A route tells the browser how to get some files without asking the worker. Chromium has routes. */
export interface Route {
  condition: { urlPattern?: { pathname: string }; requestMode?: string; requestMethod?: string; requestDestination?: string; or?: Route["condition"][] };
  source: "network" | "cache" | "fetch-event" | "race-network-and-fetch-handler";
}

export interface InstallEvent extends Later {
  addRoutes?(routes: Route[]): Promise<void>;
}

export interface FetchEvent extends Later {
  request: Request;
  respondWith(answer: Promise<Response>): void;
}

export interface PushEvent extends Later {
  data: { text(): string } | null;
}

export interface ClickEvent extends Later {
  notification: Notification;
  action: string;
  /** The text of a reply, in browsers with a text field in notifications. */
  reply?: string | null;
}

export interface MessageFromPage extends Later {
  data: unknown;
}

export interface Page {
  url: string;
  focused: boolean;
  focus(): Promise<Page>;
  postMessage(message: unknown): void;
}

/** Options that browsers know, but not the library of TypeScript. */
export interface Shown extends NotificationOptions {
  actions?: { action: string; title: string; type?: "text"; placeholder?: string }[];
  renotify?: boolean;
  timestamp?: number;
  vibrate?: number[];
}

export interface Scope {
  /** Set by e2ee.ts, if that was imported. */
  e2ee?: typeof import("./e2ee.ts");
  trustedTypes?: { createPolicy<Rules>(name: string, rules: Rules): Rules };
  importScripts(url: string): void;
  registration: ServiceWorkerRegistration;
  clients: {
    matchAll(options: { type: "window"; includeUncontrolled: boolean }): Promise<Page[]>;
    openWindow(url: string): Promise<Page | null>;
    claim(): Promise<void>;
  };
  skipWaiting(): Promise<void>;
  addEventListener(type: "install", run: (event: InstallEvent) => void): void;
  addEventListener(type: "activate", run: (event: Later) => void): void;
  addEventListener(type: "fetch", run: (event: FetchEvent) => void): void;
  addEventListener(type: "push", run: (event: PushEvent) => void): void;
  addEventListener(type: "notificationclick", run: (event: ClickEvent) => void): void;
  addEventListener(type: "message", run: (event: MessageFromPage) => void): void;
}

/** The worker itself. */
export const scope = globalThis as unknown as Scope;

// Takes what other apps share: the request of the share sheet never reaches the server.
import { keepShared, SHARE } from "../core/messages/shared.ts";
import { scope } from "./types.ts";

scope.addEventListener("fetch", (event) => {
  const { request } = event;
  if (request.method !== "POST" || new URL(request.url).pathname !== SHARE) return;
  event.respondWith(keepShared(request).then(() => Response.redirect("/", 303)));
});

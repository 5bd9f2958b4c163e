// Texts in place of something that isn't loading.
import { texts } from "./index.ts";

export const notLoaded = texts("notLoaded", {
  offline: "This will load when you reconnect.",
  community: "This community doesn't exist, or you aren't a member.",
});

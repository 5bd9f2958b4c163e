// Consent to load GIFs from their provider.
import { texts } from "./index.ts";

export const gifConsent = texts("gifs.consent", {
  question:
    "GIFs load from {provider}, which will see your IP address, your searches and the GIFs you view. You can change this in your privacy settings.",
  allow: "Allow GIFs from {provider}",
  hint: "{provider} sees your IP address, your searches and the GIFs you view.",
  needsReload: "Reload this page to see GIFs from {provider}.",
  reload: "Reload",
});

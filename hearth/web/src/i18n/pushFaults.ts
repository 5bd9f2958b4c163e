// Reasons why a notification did not arrive, by the names that the server sends.
import { texts } from "./index.ts";

const faults = texts("pushFaults", {
  no_way: "This server can't reach this kind of device.",
  no_answer: "The push service timed out.",
  server_error: "The server couldn't send the notification.",
  address_refused: "The server isn't allowed to send to this device's push endpoint.",
  service_busy: "The push service is busy.",
  too_many: "You got too many notifications within a minute.",
  unreachable: "Can't reach the push service.",
  unsubscribed: "The device has unsubscribed.",
  service_limit: "The push service is rate limiting notifications.",
  no_contact: "The push service rejected this server, because it has no contact address.",
  key_refused: "The push service rejected this server's key. Turn notifications off and on again on this device.",
  refused: "The push service rejected the notification.",
  account_refused: "Google rejected this server's service account.",
  app_removed: "The app was removed from the device.",
  google_limit: "Google is rate limiting notifications.",
  other_project: "The app on this device belongs to a different Firebase project than this server.",
  google_refused: "Google rejected the notification.",
  mail_refused: "The mail server rejected your address.",
});

/** Return a reason in the person's language. A newer server may send names without a text here. */
export function faultText(name: string | null | undefined, sentence: string): string {
  if (!name || !Object.hasOwn(faults, name)) return sentence;
  const detail = /\([^()]*\)(?=\.$)/.exec(sentence)?.[0];
  return [faults[name as keyof typeof faults], detail].filter(Boolean).join(" ");
}

// The questions before a message is published, a poll is ended, or following stops.
import { publish } from "../../../actions/messages/copies.ts";
import { endPoll } from "../../../actions/messages/polls.ts";
import { deleteWebhook } from "../../../actions/webhooks/webhooks.ts";
import type { Message } from "../../../core/api/types.ts";
import type { Webhook } from "../../../core/webhooks/webhooks.ts";
import { copies } from "../../../i18n/copies.ts";
import { polls } from "../../../i18n/polls.ts";
import { confirm } from "../../shell/dialogs.ts";

export const askToPublish = (message: Message): void => confirm({ ...copies.publish, harmless: true, run: () => publish(message) });

export const askToEndPoll = (message: Message): void => confirm({ ...polls.end, harmless: true, run: () => endPoll(message) });

export function askToStopFollowing({ id, name }: Webhook, then?: () => void): void {
  const text = copies.following;
  confirm({ title: text.ask({ name }), text: text.text, action: text.stop, run: () => deleteWebhook(id).then(then) });
}

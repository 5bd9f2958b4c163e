// Stops a playback when its listener may no longer see its message.
import { createEffect, createMemo, on, onCleanup } from "solid-js";
import { getMessage } from "../../../actions/messages/messages.ts";
import { Refusal } from "../../../core/api/refusal.ts";
import { type Id, type Message, MessageFlag } from "../../../core/api/types.ts";
import { channels, hasMessageAccess } from "../../../store/guilds/channels.ts";
import { listen } from "../../../store/index.ts";
import { isMessageGated } from "../../../store/moderation/ageGate.ts";
import { isBlocked } from "../../../store/users/relationships.ts";
import { isLeaving } from "../undo.ts";
import { type Playback, playback, stopPlayback } from "./playback.ts";

function hasSource(message: Message, source: string): boolean {
  return JSON.stringify([message.attachments, message.embeds, message.components, message.message_snapshots]).includes(source);
}

/** Call `act` when a condition becomes true. One that holds at the start is one that the listener has overridden. */
function whenTrue(condition: () => boolean, act: () => void): void {
  createEffect(on(createMemo(condition), (holds) => holds && act(), { defer: true }));
}

/** Apply the rules for as long as the caller exists. */
export function applyStopRules(now: Playback, message: Message): void {
  const stop = () => playback() === now && stopPlayback();
  const hasAccess = () => hasMessageAccess(channels[message.channel_id]);
  const hadSource = hasSource(message, now.source);

  function checkEdit(edited: Partial<Message>): void {
    if (hadSource && !hasSource({ ...message, ...edited }, now.source)) stop();
  }
  /** Only the server knows what a new session has missed, and whether a channel that left the store is still readable. */
  function askServer(): void {
    if (message.flags & MessageFlag.EPHEMERAL) {
      if (!hasAccess()) stop();
      return;
    }
    getMessage(message.channel_id, message.id).then(checkEdit, (error: unknown) => {
      const isRefused = error instanceof Refusal && (error.status === 403 || error.status === 404);
      if (isRefused || !hasAccess()) stop();
    });
  }

  whenTrue(() => !hasAccess(), askServer);
  whenTrue(() => isLeaving(message.id), stop);
  whenTrue(() => isBlocked(message.author.id), stop);
  whenTrue(() => hasAccess() && isMessageGated(message), stop);
  const unlisten = listen((name, payload) => {
    const d = payload as Partial<Message> & { ids?: Id[] };
    if (name === "READY") askServer();
    else if (name === "MESSAGE_UPDATE" && d.id === message.id) checkEdit(d);
    else if (name === "MESSAGE_DELETE" && d.id === message.id) stop();
    else if (name === "MESSAGE_DELETE_BULK" && d.ids?.includes(message.id)) stop();
    // A search result's channel may never have been in the store.
    else if (/^(GUILD|CHANNEL|THREAD)_DELETE$/.test(name) && !channels[message.channel_id]) askServer();
  });
  onCleanup(unlisten);
}

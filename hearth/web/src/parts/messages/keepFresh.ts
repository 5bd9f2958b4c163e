// Reloads a panel's list of messages after events that may have changed it.
import { onCleanup } from "solid-js";
import type { Id, Message } from "../../core/api/types.ts";
import { listen } from "../../store/index.ts";
import { myId } from "../../store/users/session.ts";

/** Time in which a series of events shares one request. */
const DELAY_MS = 1000;

/** Events after which the user may be able to read other messages than before. */
const ACCESS_EVENT =
  /^(READY|MESSAGES_RESTORE|(CHANNEL|GUILD|GUILD_ROLE|THREAD)_(CREATE|UPDATE|DELETE)|THREAD_MEMBERS_UPDATE|RELATIONSHIP_(ADD|REMOVE))$/;

interface Payload {
  id?: Id;
  ids?: Id[];
  message_id?: Id;
  channel_id?: Id;
  user?: { id: Id };
}

/** Call `reload` after events about the listed messages or the access to them, and those that `matters` accepts. */
export function keepFresh(
  listed: () => Pick<Message, "id">[] | undefined,
  reload: () => unknown,
  matters?: (name: string, d: Payload) => boolean,
): void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const isRelevant = (name: string, d: Payload) => {
    if (ACCESS_EVENT.test(name) || matters?.(name, d)) return true;
    if (name === "GUILD_MEMBER_UPDATE") return d.user?.id === myId();
    if (name === "MESSAGE_ACK") return false;
    const ids = d.ids ?? [d.message_id ?? d.id];
    return listed()?.some(({ id }) => ids.includes(id));
  };
  const stop = listen((name, d) => {
    if (timer || !isRelevant(name, d ?? {})) return;
    timer = setTimeout(() => {
      timer = undefined;
      reload();
    }, DELAY_MS);
  });
  onCleanup(() => {
    stop();
    clearTimeout(timer);
  });
}

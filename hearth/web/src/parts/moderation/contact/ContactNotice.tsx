// Tells a moderator about the requests that wait for a reply, in any of their communities.
import { createMemo, type JSX, Show } from "solid-js";
import type { Channel, Id } from "../../../core/api/types.ts";
import { caseNotices as text } from "../../../i18n/caseNotices.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { remembered } from "../../../store/shell/kept.ts";
import { isOnScreen } from "../../../store/shell/place.ts";
import { awaitsModerators, openRequests } from "../../../store/threads/contact.ts";
import { myId } from "../../../store/users/session.ts";
import { navigate } from "../../../ui/router.ts";
import { Notice } from "../reports/Notice.tsx";

/** The newest message of any request when the notice was hidden. */
const [hiddenUpTo, setHiddenUpTo] = remembered<Id>("hiddenContact", "0");

const lastId = (thread: Channel): bigint => BigInt(thread.last_message_id ?? thread.id);

export function ContactNotice(): JSX.Element {
  const waiting = createMemo(() =>
    Object.values(guilds)
      .flatMap((guild) => (guild.contact_role_id ? openRequests(guild.id) : []))
      .filter((thread) => awaitsModerators(thread) && thread.owner_id !== myId() && !isOnScreen(thread.id)),
  );
  const newestId = () => waiting().reduce((newest, thread) => (lastId(thread) > newest ? lastId(thread) : newest), 0n);
  return (
    <Show when={newestId() > BigInt(hiddenUpTo()) && waiting()[0]}>
      {(first) => (
        <Notice
          text={text.contact({ count: waiting().length })}
          action={text.review}
          onClick={() => navigate(`/channels/${first().guild_id}/${first().id}`)}
          onHide={() => setHiddenUpTo(String(newestId()))}
        />
      )}
    </Show>
  );
}

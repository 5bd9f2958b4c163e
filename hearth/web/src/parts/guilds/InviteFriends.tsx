// Sends an invite link to friends as a direct message.
import { type JSX, Show } from "solid-js";
import { createStore } from "solid-js/store";
import { sendDm } from "../../actions/users/social.ts";
import { type Id, RelationshipType } from "../../core/api/types.ts";
import { invites as text } from "../../i18n/invites.ts";
import { nameIn } from "../../store/guilds/guilds.ts";
import { relationships } from "../../store/users/relationships.ts";
import { Button } from "../../ui/Button.tsx";
import { attempt } from "../../ui/toast.tsx";
import { FriendList } from "../users/FriendPicker.tsx";

export function InviteFriends(props: { link: string }): JSX.Element {
  const [deliveries, setDeliveries] = createStore<Record<string, "sending" | "sent" | "failed">>({});
  const keyOf = (userId: Id) => `${userId} ${props.link}`;

  async function invite(userId: Id): Promise<void> {
    const key = keyOf(userId);
    setDeliveries(key, "sending");
    const sent = await attempt(() => sendDm(userId, props.link));
    setDeliveries(key, sent ? "sent" : "failed");
  }

  function button(userId: Id): JSX.Element {
    const state = () => deliveries[keyOf(userId)];
    const sent = () => state() === "sent";
    return (
      <Button
        kind={sent() ? "quiet" : "plain"}
        icon={sent() ? "check" : undefined}
        disabled={!props.link}
        busy={state() === "sending"}
        aria-disabled={sent() || undefined}
        aria-label={(sent() ? text.sentTo : text.inviteFriend)({ name: nameIn(undefined, userId) })}
        onClick={() => sent() || void invite(userId)}
      >
        {sent() ? text.sent : text.invite}
      </Button>
    );
  }

  return (
    <Show when={Object.values(relationships).some(({ type }) => type === RelationshipType.FRIEND)}>
      <FriendList row="div" control={button} />
    </Show>
  );
}

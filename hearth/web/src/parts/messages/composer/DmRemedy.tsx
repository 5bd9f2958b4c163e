// The step that reopens a read-only DM.
import { type JSX, Match, Switch } from "solid-js";
import { befriend, unfriend } from "../../../actions/users/social.ts";
import { type Channel, RelationshipType } from "../../../core/api/types.ts";
import { composer } from "../../../i18n/composer.ts";
import { dmLockOf } from "../../../store/users/dmLocks.ts";
import { relationships } from "../../../store/users/relationships.ts";
import { Button } from "../../../ui/Button.tsx";
import { navigate } from "../../../ui/router.ts";
import { attempt } from "../../../ui/toast.tsx";

const text = composer.reopen;

export function DmRemedy(props: { channel: Channel }): JSX.Element {
  const otherId = () => props.channel.recipient_ids?.[0] ?? "";
  const lock = () => dmLockOf(props.channel);
  const relationship = () => relationships[otherId()]?.type;
  return (
    <Switch>
      <Match when={lock() === "blocked"}>
        <Button onClick={() => void attempt(() => unfriend(otherId()))}>{text.unblock}</Button>
      </Match>
      <Match when={lock() === "privacy"}>
        <Button onClick={() => navigate("/settings/privacy")}>{text.privacy}</Button>
      </Match>
      <Match when={lock() === "stranger"}>
        <Button disabled={relationship() === RelationshipType.OUTGOING} onClick={() => void attempt(() => befriend(otherId()))}>
          <Switch fallback={text.add}>
            <Match when={relationship() === RelationshipType.OUTGOING}>{text.requested}</Match>
            <Match when={relationship() === RelationshipType.INCOMING}>{text.accept}</Match>
          </Switch>
        </Button>
      </Match>
    </Switch>
  );
}

// The account's paired voice remotes, each with a button that revokes it.
import { type JSX, type Resource, Show } from "solid-js";
import { type Remote, removeRemote } from "../../../actions/voice/remotes/manage.ts";
import { remotes as text } from "../../../i18n/remotes.ts";
import { session } from "../../../store/users/session.ts";
import { Button } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { Rows, steady } from "../../../ui/Rows.tsx";
import { attempt } from "../../../ui/toast.tsx";

export function RemoteList(props: { found: Resource<Remote[]>; onChange: () => void }): JSX.Element {
  const list = steady(props.found);
  return (
    <Rows found={props.found} list={list} nothing="">
      {(remote) => (
        <>
          <Icon name={remote.mobile ? "mobile" : "keyboard"} size={24} />
          <span class="grow">
            <b>{remote.name}</b>
            <span class="soft small">{remote.auth_session_id_hash === session.authSessionHash ? text.here : text.elsewhere}</span>
            <Show when={remote.sets_activity}>
              <span class="soft small">{text.setsActivity}</span>
            </Show>
          </span>
          <Button kind="quiet" aria-label={text.removeNamed({ name: remote.name })} onClick={() => void attempt(() => removeRemote(remote.id)).then(props.onChange)}>
            {text.remove}
          </Button>
        </>
      )}
    </Rows>
  );
}

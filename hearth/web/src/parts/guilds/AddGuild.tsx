// The ways to another community: create one, bring one over, or join one with an invite link.
import { createSignal, type JSX, Show } from "solid-js";
import { acceptInvite } from "../../actions/guilds/guilds.ts";
import { myRequests } from "../../actions/community/welcome.ts";
import { localTarget } from "../../actions/messages/markup/localLinks.ts";
import { parseInvite, type PastedInvite } from "../../core/moderation/invites.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { safety } from "../../i18n/safety.ts";
import { session } from "../../store/users/session.ts";
import { canCreateGuilds } from "../../store/guilds/creation.ts";
import { ownOrigins, publicOrigin } from "../../store/shell/origins.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { TextField } from "../../ui/Field.tsx";
import { navigate } from "../../ui/router.ts";
import { sending } from "../../ui/sending.ts";
import { Way } from "../../ui/Way.tsx";
import { openDialog } from "../shell/dialogs.ts";
import { enter } from "./joined.ts";
import { createBackgroundResource } from "../../ui/loading/resource.ts";

const text = dialogs.add;

export function AddGuild(props: { onClose: () => void }): JSX.Element {
  const [link, setLink] = createSignal("");
  const [asked, setAsked] = createSignal(false);
  createBackgroundResource(() => myRequests().then((found) => setAsked(found.length > 0)));
  const invite = (): PastedInvite => {
    const pasted = parseInvite(link(), ownOrigins());
    const target = pasted.kind === "foreign" ? localTarget(pasted.url) : undefined;
    return target?.kind === "invite" ? { kind: "local", code: target.id } : pasted;
  };
  const hint = () => {
    const pasted = invite();
    if (pasted.kind === "foreign") return safety.invite.foreign({ host: pasted.host });
    return pasted.kind === "invalid" && link().trim() ? safety.invite.invalid : text.inviteHint;
  };
  const { busy, error, send } = sending(async () => {
    const pasted = invite();
    if (pasted.kind === "invalid") return;
    if (pasted.kind === "foreign") {
      window.open(pasted.url, "_blank", "noopener,noreferrer");
      return props.onClose();
    }
    const joined = await acceptInvite(pasted.code);
    props.onClose();
    enter(joined);
  });
  const go = (path: string) => {
    props.onClose();
    navigate(path);
  };
  return (
    <Dialog
      title={text.title}
      intro={canCreateGuilds() ? text.intro : text.restricted}
      cancel
      onClose={props.onClose}
      onSubmit={() => void send()}
      actions={
        <Button type="submit" kind="primary" busy={busy()} disabled={invite().kind === "invalid"}>
          {invite().kind === "foreign" ? safety.invite.open : text.joinAction}
        </Button>
      }
    >
      <Show when={canCreateGuilds()}>
        <Way autofocus icon="plus" title={text.create} about={text.createHint} onClick={() => go("/welcome#new")} />
      </Show>
      <Show when={session.me?.operator}>
        <Way icon="download" title={text.bring} about={text.bringHint} onClick={() => go("/console/imports")} />
      </Show>
      <TextField autofocus={!canCreateGuilds()} label={canCreateGuilds() ? text.invite : text.inviteOnly} placeholder={`${publicOrigin()}/invite/…`} hint={hint()} error={invite().kind === "local" ? error() : undefined} value={link()} onInput={(event) => setLink(event.currentTarget.value)} />
      <Show when={asked()}>
        <Button icon="clock" onClick={() => openDialog({ kind: "requests" })}>
          {text.requests}
        </Button>
      </Show>
    </Dialog>
  );
}

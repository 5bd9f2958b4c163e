// Create a community, or join one with an invite link.
import { createSignal, type JSX, Show } from "solid-js";
import { acceptInvite, createGuild } from "../../actions/guilds.ts";
import { myRequests } from "../../actions/welcome.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { Choice, TextField } from "../../ui/Field.tsx";
import { navigate } from "../../ui/router.ts";
import { sending } from "../../ui/sending.ts";
import { openDialog } from "../dialogs.ts";
import { enter } from "../joined.ts";

const text = dialogs.add;

export default function AddGuild(props: { onClose: () => void }): JSX.Element {
  const [how, setHow] = createSignal<"create" | "join">("create");
  const [name, setName] = createSignal("");
  const [link, setLink] = createSignal("");
  const [asked, setAsked] = createSignal(false);
  myRequests().then((found) => setAsked(found.length > 0), () => {});
  const code = () => (link().trim().split("?")[0] as string).split(/[/=#]/).filter(Boolean).at(-1) ?? "";
  const { busy, error, send } = sending(async () => {
    const done = how() === "create" ? await createGuild(name().trim(), text.first) : await acceptInvite(code());
    props.onClose();
    if ("code" in done) enter(done);
    else navigate(`/channels/${done.id}`);
  });
  return (
    <Dialog
      title={text.title}
      intro={text.intro}
      onClose={props.onClose}
      onSubmit={() => void send()}
      actions={
        <>
          <Button onClick={props.onClose}>{dialogs.cancel}</Button>
          <Button type="submit" kind="primary" busy={busy()} disabled={how() === "create" ? name().trim().length < 2 : !code()}>
            {how() === "create" ? text.createAction : text.joinAction}
          </Button>
        </>
      }
    >
      <Choice plain label={text.question} value={how()} options={[["create", text.create], ["join", text.join]]} onChange={setHow} />
      <Show
        when={how() === "create"}
        fallback={
          <TextField
            label={text.invite}
            placeholder={`${location.origin}/invite/…`}
            hint={text.inviteHint}
            error={error()}
            value={link()}
            onInput={(event) => setLink(event.currentTarget.value)}
          />
        }
      >
        <TextField
          autofocus
          label={dialogs.name}
          placeholder={text.example}
          maxlength="100"
          error={error()}
          value={name()}
          onInput={(event) => setName(event.currentTarget.value)}
        />
      </Show>
      <Show when={asked()}>
        <Button icon="clock" onClick={() => openDialog({ kind: "requests" })}>
          {text.requests}
        </Button>
      </Show>
    </Dialog>
  );
}

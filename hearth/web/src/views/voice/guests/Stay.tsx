// Turns a guest into a member, given an ordinary invite.
import { createSignal, type JSX, Show } from "solid-js";
import { stayAsMember, visit } from "../../../actions/voice/guests/visit.ts";
import { Refusal } from "../../../core/api/refusal.ts";
import { normalUsername, problems, suggestUsername } from "../../../core/users/account.ts";
import { entry } from "../../../i18n/entry.ts";
import { guests } from "../../../i18n/guests.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { TextField } from "../../../ui/Field.tsx";
import { sending } from "../../../ui/sending.ts";
import { parseInvite } from "../../../core/moderation/invites.ts";
import { ownOrigins } from "../../../store/shell/origins.ts";

const text = guests.stay;

export function Stay(props: { onClose: () => void }): JSX.Element {
  const community = guilds[visit()?.guildId ?? ""]?.name ?? "";
  const name = visit()?.name ?? "";
  const [invite, setInvite] = createSignal("");
  const [username, setUsername] = createSignal(suggestUsername(name) ?? normalUsername(name));
  const [password, setPassword] = createSignal("");
  const [errors, setErrors] = createSignal<Record<string, string>>({});
  const form = sending(async () => {
    const pasted = parseInvite(invite(), ownOrigins());
    const code = pasted.kind === "local" ? pasted.code : "";
    const wrong = { ...problems(username(), password()), ...(!code && { invite: text.inviteMissing }) };
    if (Object.keys(setErrors(wrong)).length) return;
    try {
      await stayAsMember(username().trim(), password(), code);
    } catch (error) {
      const fields = error instanceof Refusal ? error.fields : {};
      if (!(fields.invite ?? fields.username ?? fields.password)) throw error;
      setErrors(fields);
    }
  });
  return (
    <Dialog
      page
      cancel
      keepsDraft
      title={text.title}
      intro={text.intro({ community })}
      onClose={props.onClose}
      onSubmit={() => void form.send()}
      actions={
        <Button type="submit" kind="primary" busy={form.busy()}>
          {text.action}
        </Button>
      }
    >
      <TextField
        label={text.invite}
        autocomplete="off"
        autocapitalize="none"
        value={invite()}
        error={errors().invite}
        onInput={(event) => setInvite(event.currentTarget.value)}
      />
      <TextField
        label={entry.username}
        hint={entry.usernameHint}
        autocomplete="username"
        autocapitalize="none"
        value={username()}
        error={errors().username}
        onInput={(event) => setUsername(event.currentTarget.value)}
      />
      <TextField
        label={entry.password}
        type="password"
        autocomplete="new-password"
        value={password()}
        error={errors().password}
        onInput={(event) => setPassword(event.currentTarget.value)}
      />
      <Show when={form.error()}>
        <p class="bad" role="alert">
          {form.error()}
        </p>
      </Show>
    </Dialog>
  );
}

// The nickname of a friend, which only this person sees.
import { createSignal, type JSX } from "solid-js";
import { nameFriend } from "../../actions/users/social.ts";
import type { Id } from "../../core/api/types.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { people } from "../../i18n/people.ts";
import { nicknameOf } from "../../store/users/relationships.ts";
import { userName, users } from "../../store/users/users.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { TextField } from "../../ui/Field.tsx";
import { attempt } from "../../ui/toast.tsx";

const text = people.nickname;

export function FriendName(props: { userId: Id; onClose: () => void }): JSX.Element {
  const initial = nicknameOf(props.userId) ?? "";
  const [name, setName] = createSignal(initial);
  const own = userName(users[props.userId]);
  const run = async () => {
    if (name() !== initial) await nameFriend(props.userId, name().trim() || null);
  };
  const save = () => attempt(run).then((done) => done && props.onClose());
  return (
    <Dialog title={text.title({ name: own })} intro={text.intro} onClose={props.onClose} onSubmit={() => void save()} cancel actions={<Button type="submit" kind="primary">{dialogs.save}</Button>}>
      <TextField label={text.label} placeholder={own} maxlength="32" value={name()} onInput={(event) => setName(event.currentTarget.value)} />
    </Dialog>
  );
}

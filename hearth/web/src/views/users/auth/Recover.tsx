// Asks for a recovery key, and then continues like a password reset link. The key never enters the address bar.
import { createSignal, type JSX, Show } from "solid-js";
import { checkResetLink } from "../../../actions/users/entry.ts";
import { kindOfCode } from "../../../core/users/codes.ts";
import { entry } from "../../../i18n/entry.ts";
import { signIn } from "../../../i18n/signIn.ts";
import { Button } from "../../../ui/Button.tsx";
import { navigate } from "../../../ui/router.ts";
import { sending } from "../../../ui/sending.ts";
import { Card, CodeField } from "./Card.tsx";
import Entry from "./Entry.tsx";

const text = signIn.recovery;

export default function Recover(): JSX.Element {
  const [key, setKey] = createSignal("");
  const [accepted, setAccepted] = createSignal("");
  const { busy, error, send } = sending(async () => {
    const typed = key();
    const kind = kindOfCode(typed);
    if (kind === "backup" || kind === "totp") throw new Error(text.isCode);
    if (!(await checkResetLink(typed)).username) throw new Error(text.wrong);
    setAccepted(typed);
  });
  return (
    <Show when={!accepted()} fallback={<Entry kind="reset" code={accepted()} />}>
      <Card title={text.use} intro={text.useIntro} onSubmit={() => void send()}>
        <CodeField label={text.title} error={error()} value={key()} onInput={setKey} />
        <Button type="submit" kind="primary" wide busy={busy()} disabled={!key().trim()}>
          {entry.second.action}
        </Button>
        <Button kind="quiet" onClick={() => navigate("/login")}>
          {entry.back}
        </Button>
      </Card>
    </Show>
  );
}

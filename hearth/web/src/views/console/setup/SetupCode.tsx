// A new server's first page: asks for the setup code, and says where it is.
import { createSignal, type JSX, Show } from "solid-js";
import { setupState } from "../../../actions/console/setup.ts";
import { parseSetupCode } from "../../../core/console/setupCode.ts";
import { setup } from "../../../i18n/setup.ts";
import { Button } from "../../../ui/Button.tsx";
import { TextField } from "../../../ui/Field.tsx";
import { hash, navigate } from "../../../ui/router.ts";
import { Page } from "./SetupParts.tsx";

const text = setup.code;
const COMMANDS = { container: "docker logs hearth", journal: "sudo journalctl -u hearth", terminal: "hearth serve" };

export function SetupCode(): JSX.Element {
  // The server marks the page for as long as it waits for its setup.
  const mark = document.querySelector<HTMLMetaElement>("meta[name=setup]")?.content;
  const log = mark === "container" || mark === "journal" ? mark : "terminal";
  const [typed, setTyped] = createSignal("");
  const [error, setError] = createSignal(hash() ? text.wrong : undefined);
  const [busy, setBusy] = createSignal(false);
  const submit = async () => {
    const code = parseSetupCode(typed());
    if (!code) {
      setError(text.malformed);
      return;
    }
    setBusy(true);
    const state = await setupState(code);
    setBusy(false);
    if (typeof state !== "string") navigate(`/setup#${code}`, { replace: true });
    else setError(state === "link" ? text.wrong : setup.problems[state]);
  };
  return (
    <Show when={mark} fallback={<Closed />}>
      <Page title={setup.title} intro={text.intro} onSubmit={() => void submit()}>
        <p>{text.where[log]({ command: <code>{COMMANDS[log]}</code> })}</p>
        <TextField
          label={text.label}
          hint={text.hint}
          error={error()}
          autocomplete="off"
          autocapitalize="characters"
          spellcheck={false}
          autofocus
          value={typed()}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
        <Button type="submit" kind="primary" wide busy={busy()}>
          {text.action}
        </Button>
      </Page>
    </Show>
  );
}

function Closed(): JSX.Element {
  return (
    <Page title={setup.invalid} intro={setup.problems.link}>
      <Button wide onClick={() => location.assign("/")}>
        {text.action}
      </Button>
    </Page>
  );
}

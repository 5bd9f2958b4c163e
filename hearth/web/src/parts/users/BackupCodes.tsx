// Shows new recovery codes for two-factor authentication, which the server can't show again.
import { For, type JSX } from "solid-js";
import { settings } from "../../i18n/settings.ts";
import { Button } from "../../ui/Button.tsx";
import { copy } from "../../ui/clipboard.ts";

export function BackupCodes(props: { codes: string[] }): JSX.Element {
  return (
    <>
      <p>{settings.second.codes}</p>
      <ul>
        <For each={props.codes}>
          {(code) => (
            <li>
              <code>{code}</code>
            </li>
          )}
        </For>
      </ul>
      <div>
        <Button icon="copy" onClick={() => void copy(props.codes.join("\n"))}>
          {settings.second.copy}
        </Button>
      </div>
    </>
  );
}

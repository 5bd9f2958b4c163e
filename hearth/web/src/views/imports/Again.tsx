// The buttons that check the source of an import once more.
import { type JSX, Show } from "solid-js";
import { checkImport } from "../../actions/imports/imports.ts";
import type { Import } from "../../core/imports/imports.ts";
import { imports as text } from "../../i18n/imports.ts";
import { Button } from "../../ui/Button.tsx";
import { navigate } from "../../ui/router.ts";
import { attempt } from "../../ui/toast.tsx";
import { sourcePath } from "./pieces.tsx";

export function Again(props: { one: Import; primary?: boolean; children: string }): JSX.Element {
  // The token of a bot is no longer stored, and only a terminal may name a path outside the import folder.
  const hasFiles = () => props.one.kind !== "discord" && !props.one.path.startsWith("/");
  const ask = () => navigate(sourcePath(props.one));
  const check = async () => {
    const { kind, path, guild_id } = props.one;
    navigate(`/console/imports/${(await checkImport({ kind, path, guild_id })).id}`);
  };
  return (
    <>
      <Button kind={props.primary ? "primary" : "plain"} onClick={() => (hasFiles() ? void attempt(check) : ask())}>
        {props.children}
      </Button>
      <Show when={hasFiles()}>
        <Button kind="quiet" onClick={ask}>
          {text.run.newer}
        </Button>
      </Show>
    </>
  );
}

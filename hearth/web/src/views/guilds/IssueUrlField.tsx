// The URL that "#1234" leads to. Like the settings around it, it's saved without a button.
import { createSignal, type JSX } from "solid-js";
import { community } from "../../i18n/community.ts";
import { communitySettings as text } from "../../i18n/communitySettings.ts";
import { TextField } from "../../ui/Field.tsx";
import { attempt, say } from "../../ui/toast.tsx";

const PLACEHOLDER = { number: "{number}" };
const EXAMPLE = "https://github.com/owner/project/issues/{number}";
const TEMPLATE = /^https?:\/\/[^\s/?#@{}\\]+\/\S*\{number\}\S*$/;

export function IssueUrlField(props: {
  value?: string;
  disabled: boolean;
  onSave: (url: string | null) => Promise<void>;
}): JSX.Element {
  const [isInvalid, setInvalid] = createSignal(false);
  async function save(url: string): Promise<void> {
    if (setInvalid(url !== "" && !TEMPLATE.test(url))) return;
    if (await attempt(() => props.onSave(url || null))) say(community.saved);
  }
  return (
    <TextField
      type="url"
      label={text.issueUrl}
      hint={text.issueUrlHint(PLACEHOLDER)}
      error={isInvalid() ? text.issueUrlInvalid(PLACEHOLDER) : undefined}
      placeholder={EXAMPLE}
      maxLength={300}
      value={props.value ?? ""}
      disabled={props.disabled}
      onChange={(event) => void save(event.currentTarget.value.trim())}
    />
  );
}

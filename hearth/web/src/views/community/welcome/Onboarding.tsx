// The editor of the questions whose answers give roles and suggest channels.
import { For, type JSX } from "solid-js";
import { getOnboarding, saveOnboarding } from "../../../actions/community/welcome.ts";
import { addFieldWords } from "../../../core/api/refusals.ts";
import type { Id } from "../../../core/api/types.ts";
import type { Onboarding as Settings, Option, Prompt } from "../../../core/community/welcome.ts";
import { welcoming } from "../../../i18n/welcoming.ts";
import { offerableRoles } from "../../../parts/moderation/members/rights.ts";
import { Several } from "../../../parts/community/welcome/pieces.tsx";
import { RolesDialog } from "../../../parts/community/welcome/RolesDialog.tsx";
import { Switch, TextField } from "../../../ui/Field.tsx";
import { roleName } from "../../../parts/messages/markup/plainText.ts";
import settings from "../../settings/Settings.module.css";
import { Add, channelChoices, Editor, EmojiButton, nameOfChannel, Tools } from "./Editor.tsx";
import styles from "./Editors.module.css";

const text = welcoming.onboarding;
addFieldWords(welcoming.refusals);

const newOption = (): Option => ({ title: "", description: "", emoji: { id: null, name: null }, role_ids: [], channel_ids: [] });
const newPrompt = (): Prompt => ({ title: "", options: [newOption()], single_select: false, required: false, in_onboarding: true });

export default function Onboarding(props: { guildId: Id }): JSX.Element {
  const save = async (draft: Settings) => {
    if (draft.enabled && !draft.prompts.length && !draft.default_channel_ids.length) throw new Error(text.empty);
    return saveOnboarding(props.guildId, draft);
  };
  return (
    <Editor<Settings>
      name={`${props.guildId}.onboarding`}
      title={text.title}
      intro={text.intro}
      load={() => getOnboarding(props.guildId)}
      save={save}
      preview={(draft, close) => <RolesDialog guildId={props.guildId} prompts={draft.prompts.filter((one) => one.in_onboarding)} chosen={[]} onSend={async () => close()} onClose={close} />}
    >
      {(draft, errors) => (
        <>
          <Switch label={text.enabled} checked={draft.enabled} onChange={(on) => (draft.enabled = on)} />
          <Several label={text.defaults} chosen={draft.default_channel_ids} offered={channelChoices(props.guildId)} nameOf={nameOfChannel} onChange={(ids) => (draft.default_channel_ids = ids)} />
          <For each={draft.prompts}>
            {(prompt, index) => {
              const name = () => welcoming.question({ number: index() + 1 });
              return (
                <section class={settings.part} aria-label={name()}>
                  <div class={styles.line}>
                    <TextField label={name()} required maxlength="100" placeholder={text.example} value={prompt.title} onInput={(event) => (prompt.title = event.currentTarget.value)} />
                    <Tools list={draft.prompts} index={index()} name={name()} />
                  </div>
                  <div>
                    <Switch label={text.several} checked={!prompt.single_select} onChange={(on) => (prompt.single_select = !on)} />
                    <Switch label={text.atOnce} hint={text.atOnceHint} checked={prompt.in_onboarding} onChange={(on) => (prompt.in_onboarding = on)} />
                    <Switch label={welcoming.required} checked={prompt.required} disabled={!prompt.in_onboarding} onChange={(on) => (prompt.required = on)} />
                  </div>
                  <For each={prompt.options}>{(option, at) => <Answer guildId={props.guildId} prompt={prompt} option={option} index={at()} error={errors("prompts", index(), "options", at(), "role_ids")} />}</For>
                  <Add list={prompt.options} most={50} make={newOption}>
                    {text.addAnswer}
                  </Add>
                </section>
              );
            }}
          </For>
          <Add list={draft.prompts} most={15} make={newPrompt}>
            {welcoming.addQuestion}
          </Add>
        </>
      )}
    </Editor>
  );
}

function Answer(props: { guildId: Id; prompt: Prompt; option: Option; index: number; error?: string }): JSX.Element {
  const option = props.option;
  const name = () => text.answer({ number: props.index + 1 });
  return (
    <div class={styles.item} role="group" aria-label={name()}>
      <div class={styles.line}>
        <EmojiButton guildId={props.guildId} of={option} />
        <TextField label={name()} required maxlength="50" value={option.title} onInput={(event) => (option.title = event.currentTarget.value)} />
        <TextField label={welcoming.note} maxlength="100" value={option.description} onInput={(event) => (option.description = event.currentTarget.value)} />
        <Tools list={props.prompt.options} index={props.index} name={name()} keep={1} />
      </div>
      <div class={styles.pair}>
        <Several label={text.roles} error={props.error} chosen={option.role_ids} offered={offerableRoles(props.guildId).map((one) => [one.id, one.name])} nameOf={(id) => roleName(id, props.guildId)} onChange={(ids) => (option.role_ids = ids)} />
        <Several label={text.channels} chosen={option.channel_ids} offered={channelChoices(props.guildId)} nameOf={nameOfChannel} onChange={(ids) => (option.channel_ids = ids)} />
      </div>
    </div>
  );
}

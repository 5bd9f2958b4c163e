// The page that creates a community: its name, icon, channels and roles, beside a preview.
import { createSignal, For, type JSX, Show } from "solid-js";
import { createMutable } from "solid-js/store";
import { createCommunity } from "../../../actions/guilds/firstSteps.ts";
import { commandLocale } from "../../../core/bots/commands.ts";
import { CHANNEL_KINDS, channelsOf, entranceOf, type Named, ROLE_KINDS, starterForm } from "../../../core/guilds/starter.ts";
import type { Id } from "../../../core/api/types.ts";
import { common } from "../../../i18n/common.ts";
import { locale } from "../../../i18n/index.ts";
import { welcome as text } from "../../../i18n/starter.ts";
import { guildList } from "../../../store/guilds/guilds.ts";
import { places } from "../../../store/shell/prefs.ts";
import { session } from "../../../store/users/session.ts";
import { Avatar } from "../../../ui/Avatar.tsx";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { SelectField, TextField } from "../../../ui/Field.tsx";
import { ImagePicker } from "../../../parts/messages/media/ImagePicker.tsx";
import { follow, navigate } from "../../../ui/router.ts";
import { sending } from "../../../ui/sending.ts";
import setup from "../../console/setup/Setup.module.css";
import { Cards, Page } from "../../console/setup/SetupParts.tsx";
import { Preview } from "./Preview.tsx";
import { SET_NAMES, type SetName, starterOf } from "./sets.ts";
import styles from "./Starter.module.css";
import { protectText } from "../../../ui/unsaved/forms.ts";

/** Maximum number of channels, and of roles, on this page. */
const MOST_ROWS = 20;

/** `settingUp` says that the page is a step of the server's setup. */
export function Create(props: { settingUp: boolean; onCreated: (guildId: Id) => void }): JSX.Element {
  const [name, setName] = createSignal("");
  const [icon, setIcon] = createSignal<string | null>(null);
  const [set, setSet] = createSignal<SetName>("friends");
  // Each set keeps its changes while the person looks at another one.
  const starters = createMutable(Object.fromEntries(SET_NAMES.map((one) => [one, starterOf(one)])));
  const starter = () => starters[set()]!;
  const enterable = () => entranceOf(channelsOf(starter())) !== undefined;
  const { busy, error, send } = sending(async () => {
    props.onCreated(
      await createCommunity({
        name: name().trim(),
        icon: icon(),
        preferred_locale: commandLocale([locale]),
        ...starterForm(starter(), text.categories, Object.values(text.tags)),
      }),
    );
  });
  protectText(() => Boolean(name().trim()) && !busy());
  const moving = () => <a href="/console/imports" onClick={follow}>{text.movingLink}</a>;
  return (
    <Page step={props.settingUp ? 2 : undefined} class={styles.card} title={text.title} intro={text.intro} onSubmit={() => void send()}>
      <div class={styles.columns}>
        <div class={styles.fields}>
          <TextField
            label={text.name}
            placeholder={text.example}
            maxlength="100"
            ref={(element: HTMLInputElement) => queueMicrotask(() => element.focus())}
            value={name()}
            onInput={(event) => setName(event.currentTarget.value)}
          />
          <ImagePicker square label={text.icon} present={icon() !== null} onChoose={setIcon}>
            <Avatar id="1" name={name() || text.unnamed} src={icon() ?? undefined} size={48} square />
          </ImagePicker>
          <Cards label={text.start} value={set()} options={SET_NAMES.map((value) => ({ value, ...text.sets[value] }))} onChange={setSet} />
          <details class={styles.edit}>
            <summary>{text.edit}</summary>
            <List words={text.channels} rows={starter().channels} kinds={CHANNEL_KINDS.map((kind) => [kind, text.channelKinds[kind]])} first="text" />
            <List words={text.roles} rows={starter().roles} kinds={ROLE_KINDS.map((kind) => [kind, text.roleKinds[kind]])} first="label" />
          </details>
        </div>
        <Preview name={name().trim() || text.unnamed} icon={icon()} starter={starter()} />
      </div>
      <Show when={enterable() ? error() : text.noEntrance}>{(words) => <p class="bad" role="alert">{words()}</p>}</Show>
      <div class={styles.actions}>
        <Button type="submit" kind="primary" wide busy={busy()} disabled={name().trim().length < 2 || !enterable()}>
          {text.action}
        </Button>
        <Button kind="quiet" onClick={() => navigate(places()[""] ?? "/", { replace: true })}>
          {props.settingUp ? text.skip : common.cancel}
        </Button>
      </div>
      <Show when={session.me?.operator}>
        <p class={setup.foot}>{text.moving({ link: moving() })}</p>
        <Show when={props.settingUp || !guildList().length}>
          <p class={setup.foot}>{text.restore({ link: <a href="/console/backups" onClick={follow}>{text.restoreLink}</a> })}</p>
        </Show>
      </Show>
    </Page>
  );
}

/** The editor of channels or roles. It changes `rows` in place; `first` is the kind of a new row. */
function List<Kind extends string>(props: { words: typeof text.channels; rows: Named<Kind>[]; kinds: [Kind, string][]; first: Kind }): JSX.Element {
  let list!: HTMLFieldSetElement;
  let adder!: HTMLButtonElement;
  const add = () => {
    props.rows.push({ name: "", kind: props.first });
    [...list.querySelectorAll("input")].at(-1)?.focus();
  };
  const remove = (at: number) => {
    props.rows.splice(at, 1);
    adder.focus();
  };
  return (
    <fieldset ref={list} class={styles.list}>
      <legend>{props.words.title}</legend>
      <p class="soft small">{props.words.hint}</p>
      <For each={props.rows}>
        {(row, at) => (
          <div class={styles.row}>
            <TextField
              plain
              label={props.words.name({ number: at() + 1 })}
              maxlength="100"
              value={row.name}
              onInput={(event) => (row.name = event.currentTarget.value)}
              // Enter must not create the community in the middle of the editing.
              onKeyDown={(event) => event.key === "Enter" && event.preventDefault()}
            />
            <SelectField plain label={props.words.kind({ number: at() + 1 })} value={row.kind} options={props.kinds} onChange={(event) => (row.kind = event.currentTarget.value as Kind)} />
            <IconButton icon="close" size={18} label={props.words.remove({ number: at() + 1 })} onClick={() => remove(at())} />
          </div>
        )}
      </For>
      <div>
        <Button ref={adder} icon="plus" disabled={props.rows.length >= MOST_ROWS} onClick={add}>
          {props.words.add}
        </Button>
      </div>
    </fieldset>
  );
}

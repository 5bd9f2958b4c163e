// The settings page that lists the user's characters.
import { createSignal, type JSX, Show } from "solid-js";
import { loadCharacters } from "../../../actions/messages/characterList.ts";
import { deleteCharacter } from "../../../actions/messages/characters.ts";
import { characters as text } from "../../../i18n/characters.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { settings } from "../../../i18n/settings.ts";
import { exampleOf, findCharacters } from "../../../parts/messages/characters/search.ts";
import { confirm } from "../../../parts/shell/dialogs.ts";
import { CharacterFace } from "../../../parts/users/Face.tsx";
import { characters, isListCurrent } from "../../../store/messages/characters.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { TextField } from "../../../ui/Field.tsx";
import { createResource } from "../../../ui/loading/resource.ts";
import { Rows } from "../../../ui/Rows.tsx";
import page from "../../settings/Settings.module.css";
import { CharacterDialog } from "./CharacterDialog.tsx";
import styles from "./Characters.module.css";
import { ImportCharacters } from "./ImportCharacters.tsx";
import type { OwnCharacter } from "../../../core/api/types.ts";

/** A shorter list needs no search. */
const MIN_SEARCHED = 8;

function askToDelete({ id, name }: OwnCharacter): void {
  confirm({
    title: text.deletion.title({ name }),
    text: text.deletion.text,
    action: dialogs.delete,
    run: () => deleteCharacter(id),
  });
}

export default function Characters(): JSX.Element {
  const [found] = createResource(
    () => !isListCurrent(),
    () => loadCharacters().then(characters),
  );
  const [query, setQuery] = createSignal("");
  const [edited, setEdited] = createSignal<{ character?: OwnCharacter }>();
  return (
    <div class={page.section}>
      <h1>{settings.tabs.characters}</h1>
      <p class="soft">{text.intro}</p>
      <ImportCharacters>
        <Button kind="primary" icon="plus" onClick={() => setEdited({})}>
          {text.create}
        </Button>
      </ImportCharacters>
      <Show when={characters().length >= MIN_SEARCHED || query()}>
        <TextField
          plain
          type="search"
          label={text.find}
          placeholder={text.find}
          onInput={(event) => setQuery(event.currentTarget.value)}
        />
      </Show>
      <Rows found={found} list={findCharacters(query())} nothing={query() ? text.notFound : text.none}>
        {(one) => (
          <>
            <CharacterFace character={one} />
            <span class={styles.names}>
              <b class="cut">
                <bdi>{one.name}</bdi>
              </b>
              <span class="soft small cut">{one.tags.map(exampleOf).join(" · ")}</span>
            </span>
            <IconButton icon="pencil" label={text.editNamed({ name: one.name })} onClick={() => setEdited({ character: one })} />
            <IconButton icon="trash" label={text.deleteNamed({ name: one.name })} onClick={() => askToDelete(one)} />
          </>
        )}
      </Rows>
      <Show when={edited()} keyed>
        {({ character }) => <CharacterDialog character={character} onClose={() => setEdited(undefined)} />}
      </Show>
    </div>
  );
}

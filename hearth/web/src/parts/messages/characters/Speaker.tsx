// The speaker of a message box: the line that names it, and the button that changes it.
import { createSignal, type JSX, Show } from "solid-js";
import { loadCharacters } from "../../../actions/messages/characterList.ts";
import { afterCrowd } from "../../../actions/users/session.ts";
import type { Character, Id } from "../../../core/api/types.ts";
import { characters as words } from "../../../i18n/characters.ts";
import { channels, may } from "../../../store/guilds/channels.ts";
import { nameIn } from "../../../store/guilds/guilds.ts";
import { characters, chooseSpeaker, hasCharacters, isListCurrent, type Speech } from "../../../store/messages/characters.ts";
import { draft, draftOf } from "../../../store/messages/outbox.ts";
import { whenWanted } from "../../../store/shell/settled.ts";
import { myId } from "../../../store/users/session.ts";
import { type Box, boxOf } from "../../../ui/beside.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { GradualFor } from "../../../ui/Gradual.tsx";
import { navigate } from "../../../ui/router.ts";
import { CharacterFace, Face } from "../../users/Face.tsx";
import composer from "../composer/Composer.module.css";
import { PickerPanel } from "../pickers/PickerPanel.tsx";
import { PickerSearch } from "../pickers/PickerSearch.tsx";
import { exampleOf, findCharacters } from "./search.ts";
import styles from "./Speaker.module.css";
import { escapePrefix } from "../../../core/messages/prefixes.ts";

const text = words.speaker;

interface Props {
  channelId: Id;
  speech: Speech;
}

const isAllowed = (channelId: Id) => may(channels[channelId], "USE_CHARACTERS");

export function SpeakerLine(props: Props): JSX.Element {
  const { channelId } = props;
  const problem = ({ id }: Character) => {
    if (!isAllowed(channelId)) return text.notAllowed;
    return !isListCurrent() || characters().some((one) => one.id === id) ? undefined : text.deleted;
  };
  const dismiss = () => {
    if (props.speech.byPrefix) draft(channelId, escapePrefix(draftOf(channelId)));
    else chooseSpeaker(channelId, null);
  };
  return (
    <Show when={props.speech.character}>
      {(character) => (
        <div class={`${composer.replying} ${styles.line}`}>
          <p class={problem(character()) ? "grow bad" : "grow cut"} role={problem(character()) ? "alert" : "status"}>
            {(problem(character()) ?? text.posting)({ name: <b dir="auto">{character().name}</b> })}
          </p>
          <IconButton
            icon="close"
            size={16}
            tip="above"
            label={props.speech.byPrefix ? text.literal : text.self}
            onClick={dismiss}
          />
        </div>
      )}
    </Show>
  );
}

/** Shows nothing to a user without characters. */
export function SpeakerButton(props: Props): JSX.Element {
  const { channelId } = props;
  const [at, setAt] = createSignal<Box>();
  whenWanted(
    () => hasCharacters() && !isListCurrent(),
    () => afterCrowd(loadCharacters),
  );
  return (
    <Show when={isAllowed(channelId) && characters().length}>
      <IconButton
        icon="user"
        class={styles.button}
        label={text.choose}
        tip="above"
        aria-haspopup="dialog"
        onClick={(event) => setAt(boxOf(event.currentTarget))}
      >
        <Show when={props.speech.character} fallback={<Face id={myId()} guildId={channels[channelId]?.guild_id} size={24} />}>
          {(character) => <CharacterFace character={character()} size={24} />}
        </Show>
      </IconButton>
      <Show when={at()} keyed>
        {(box) => <SpeakerPicker {...props} at={box} onClose={() => setAt(undefined)} />}
      </Show>
    </Show>
  );
}

function moveFocus(event: KeyboardEvent): void {
  const row = event.target as Element;
  const next = { ArrowDown: row.nextElementSibling, ArrowUp: row.previousElementSibling }[event.key];
  if (!(next instanceof HTMLElement)) return;
  event.preventDefault();
  next.focus();
}

function SpeakerPicker(props: Props & { at: Box; onClose: () => void }): JSX.Element {
  const { channelId } = props;
  const guildId = channels[channelId]?.guild_id;
  const [query, setQuery] = createSignal("");
  let list!: HTMLDivElement;
  const choose = (character: Character | null) => {
    // A prefix would overrule the choice.
    if (props.speech.byPrefix) draft(channelId, props.speech.text);
    chooseSpeaker(channelId, character);
    props.onClose();
  };
  return (
    <PickerPanel label={text.choose} at={props.at} onClose={props.onClose}>
      <PickerSearch ref={() => null} label={words.find} list={() => list} enterChooses onInput={setQuery} />
      <div ref={list} class={styles.list} onKeyDown={moveFocus}>
        <Show when={!query().trim()}>
          <button type="button" data-tile aria-pressed={!props.speech.character} onClick={() => choose(null)}>
            <Face id={myId()} guildId={guildId} size={28} />
            <bdi class="grow cut">{nameIn(guildId, myId())}</bdi>
            <span class="soft small cut">{text.self}</span>
          </button>
        </Show>
        <GradualFor each={findCharacters(query())} step={30} fallback={<p class="soft">{words.notFound}</p>}>
          {(one) => (
            <button
              type="button"
              data-tile
              tabindex="-1"
              aria-pressed={props.speech.character?.id === one.id}
              onClick={() => choose(one)}
            >
              <CharacterFace character={one} size={28} />
              <bdi class="grow cut">{one.name}</bdi>
              <bdi class="soft small cut">{one.tags[0] && exampleOf(one.tags[0])}</bdi>
            </button>
          )}
        </GradualFor>
      </div>
      <Button kind="quiet" icon="gear" class={styles.manage} onClick={() => navigate("/settings/characters")}>
        {text.manage}
      </Button>
    </PickerPanel>
  );
}

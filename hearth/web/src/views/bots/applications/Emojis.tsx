// The emoji of an application, with the code that its bot writes for each.
import { type JSX, Show } from "solid-js";
import { createResource } from "../../../ui/loading/resource.ts";
import { createApplicationEmoji, deleteApplicationEmoji, listApplicationEmojis, renameApplicationEmoji } from "../../../actions/bots/applications.ts";
import type { Emoji, Id } from "../../../core/api/types.ts";
import { applications } from "../../../i18n/applications.ts";
import { settings } from "../../../i18n/settings.ts";
import { askToDeleteEmoji } from "../../../parts/shell/questions.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { copy } from "../../../ui/clipboard.ts";
import { loaded } from "../../../ui/loaded.ts";
import { EmojiEditor } from "../../messages/Emojis.tsx";

const text = applications.emoji;
const MOST = 2000;

export function ApplicationEmojis(props: { id: Id }): JSX.Element {
  const [list, { refetch }] = createResource(() => listApplicationEmojis(props.id));
  const reload = () => void refetch();
  const code = (one: Emoji) => `<${one.animated ? "a" : ""}:${one.name}:${one.id}>`;
  return (
    <>
      <h1>{settings.applicationTabs.emoji}</h1>
      <Show when={loaded(list)}>{(all) => <p class="soft">{text.intro({ count: all().length, limit: MOST })}</p>}</Show>
      <EmojiEditor
        list={list}
        canAdd
        can={() => true}
        create={(name, image) => createApplicationEmoji(props.id, name, image)}
        onAdded={reload}
        rename={(emojiId, name) => renameApplicationEmoji(props.id, emojiId, name).then(reload)}
        remove={(one) => askToDeleteEmoji(one, () => deleteApplicationEmoji(props.id, one.id as Id).then(reload))}
        tools={(one) => <IconButton icon="copy" size={18} label={text.copy({ name: one.name ?? "" })} onClick={() => void copy(code(one))} />}
      />
    </>
  );
}

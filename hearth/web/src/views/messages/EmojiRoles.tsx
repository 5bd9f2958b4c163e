// A button and dialog that limit an emoji to some roles.
import { createSignal, type JSX, Show } from "solid-js";
import { setEmojiRoles } from "../../actions/messages/emojis.ts";
import type { Emoji, Id } from "../../core/api/types.ts";
import { community } from "../../i18n/community.ts";
import { communitySettings as text } from "../../i18n/communitySettings.ts";
import { AccessList } from "../../parts/guilds/channels/AccessList.tsx";
import { Button, IconButton } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { attempt } from "../../ui/toast.tsx";

export function EmojiRoles(props: { guildId: Id; emoji: Emoji }): JSX.Element {
  const [selected, setSelected] = createSignal<Id[]>();
  const title = () => text.emojiRoles({ name: props.emoji.name ?? "" });
  // A deleted role still limits the emoji, and the role of everyone lifts all limits.
  const saved = () => (props.emoji.roles?.includes(props.guildId) ? [] : (props.emoji.roles ?? []));
  const close = () => setSelected(undefined);
  const save = (roleIds: Id[]) => setEmojiRoles(props.guildId, props.emoji.id as Id, roleIds).then(close);
  return (
    <>
      <IconButton icon={saved().length ? "lock" : "role"} label={title()} onClick={() => setSelected(saved())} />
      <Show when={selected()}>
        {(ids) => (
          <Dialog
            cancel
            title={title()}
            intro={text.emojiRolesHint}
            onClose={close}
            onSubmit={() => void attempt(() => save(ids()))}
            actions={
              <Button type="submit" kind="primary">
                {community.save}
              </Button>
            }
          >
            <AccessList
              rolesOnly
              guildId={props.guildId}
              selected={ids()}
              onChange={(id, _, checked) =>
                setSelected(checked ? [...new Set([...ids(), id])] : ids().filter((other) => other !== id))
              }
            />
          </Dialog>
        )}
      </Show>
    </>
  );
}

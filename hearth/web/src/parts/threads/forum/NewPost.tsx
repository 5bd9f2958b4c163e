// The form for a new post. It starts with the forum's search as its title.
import { createMemo, createSignal, type JSX, onMount, Show, Suspense } from "solid-js";
import { createPost } from "../../../actions/threads/threads.ts";
import { parseMessage } from "../../../core/messages/editor/shorthand.ts";
import type { Channel, Id } from "../../../core/api/types.ts";
import { common } from "../../../i18n/common.ts";
import { composer } from "../../../i18n/composer.ts";
import { forums } from "../../../i18n/forums.ts";
import { threads } from "../../../i18n/threads.ts";
import { may, signedName } from "../../../store/guilds/channels.ts";
import { draft, draftConsent, draftOf } from "../../../store/messages/outbox.ts";
import { emoticons } from "../../../store/shell/prefs.ts";
import { uploadsIn } from "../../../store/messages/uploads.ts";
import { Button } from "../../../ui/Button.tsx";
import { TextField } from "../../../ui/Field.tsx";
import { sending } from "../../../ui/sending.ts";
import { focusComposer } from "../../messages/composer/active.ts";
import { DropFiles } from "../../messages/composer/DropFiles.tsx";
import { UploadTray } from "../../messages/composer/UploadTray.tsx";
import type { Draft } from "../../shell/drafts.ts";
import { attachFiles, attachPaste } from "../../messages/editor/attachments.ts";
import { EditorField } from "../../messages/editor/EditorField.tsx";
import { openThread } from "../navigation.ts";
import styles from "./Forum.module.css";
import { SimilarPosts } from "./SimilarPosts.tsx";
import { existing, PostTags, requiresTag } from "./Tags.tsx";
import { maxMessageLength } from "../../../store/shell/serverConfig.ts";
import { PublicNotice } from "../../community/archive/PublicNotice.tsx";
import { keep, read } from "../../../store/shell/kept.ts";
import { myId } from "../../../store/users/session.ts";
import { sawNotice } from "../../../store/community/notice.ts";
import { requirePrefixes } from "../../../actions/messages/characterList.ts";
import { speechIn } from "../../../store/messages/characters.ts";
import { SpeakerButton, SpeakerLine } from "../../messages/characters/lazySpeaker.ts";

const text = forums.new;

export function NewPost(props: { forum: Channel; title: Draft; onClose: () => void }): JSX.Element {
  const { forum, title } = props;
  const { id } = forum;
  const tagsKey = `postTags.${myId()}.${id}`;
  const [tags, showTags] = createSignal(read<Id[]>(tagsKey, []));
  const setTags = (ids: Id[]) => keep(tagsKey, showTags(ids).length ? ids : null);
  const [tried, setTried] = createSignal(false);
  let form!: HTMLFormElement;
  let picker!: HTMLInputElement;
  onMount(() => form.querySelector<HTMLElement>(title() ? "textarea" : "input")?.focus());

  const add = (files: File[]) => attachFiles(forum, files);
  const speech = createMemo(() => speechIn(id));
  const message = () => ({ ...parseMessage(speech().text, emoticons()), character: speech().character });
  const problem = () => {
    const length = [...message().content].length;
    if (!title().trim()) return text.needsTitle;
    if (!length && !uploadsIn(id).length) return text.needsText;
    if (length > maxMessageLength()) return composer.tooLong({ count: length, limit: maxMessageLength() });
    if (requiresTag(forum) && !existing(forum, tags()).length) return text.needsTag;
    return uploadsIn(id).some((one) => one.state !== "there") && text.uploading;
  };
  const { busy, error, send } = sending(async () => {
    setTried(true);
    await requirePrefixes();
    if (problem()) return;
    const made = await createPost(forum, title().trim(), message(), existing(forum, tags()), draftConsent(id) && sawNotice(id, "title"));
    draft(id, "");
    title.clear();
    setTags([]);
    props.onClose();
    openThread(made);
    // The form is gone, and the composer of the post follows it.
    focusComposer(made.id);
  });
  return (
    <form
      ref={form}
      class={styles.form}
      aria-label={text.action}
      onSubmit={(event) => {
        event.preventDefault();
        if (!busy()) void send();
      }}
      onKeyDown={(event) => event.key === "Enter" && (event.ctrlKey || event.metaKey) && form.requestSubmit()}
      onPaste={(event) => attachPaste(event, forum)}
    >
      <PublicNotice channel={forum} />
      <TextField label={threads.post.name} dir="auto" maxlength="100" autocomplete="off" value={title()} onInput={(event) => title.set(event.currentTarget.value)} />
      <Show when={title().trim()}>{(words) => <SimilarPosts forum={forum} title={words()} />}</Show>
      <EditorField
        label={text.text}
        channel={forum}
        rows={4}
        allowSilent
        value={draftOf(id)}
        onChange={(value) => draft(id, value)}
        onPaste={(event) => attachPaste(event, forum)}
      />
      <Suspense>
        <SpeakerLine channelId={id} speech={speech()} />
      </Suspense>
      <Show when={uploadsIn(id).length}>
        <UploadTray channelId={id} />
      </Show>
      <PostTags forum={forum} chosen={tags()} onChange={setTags} />
      <Show when={(tried() && problem()) || error()}>
        {(why) => (
          <p class="bad small" role="alert">
            {why()}
          </p>
        )}
      </Show>
      <div class={styles.row}>
        <Suspense>
          <SpeakerButton channelId={id} speech={speech()} />
        </Suspense>
        <Show when={may(forum, "ATTACH_FILES")}>
          <input
            ref={picker}
            class="unseen"
            type="file"
            multiple
            tabindex="-1"
            aria-label={composer.filesToAttach}
            onChange={() => {
              add([...(picker.files ?? [])]);
              picker.value = "";
            }}
          />
          <Button kind="quiet" icon="clip" onClick={() => picker.click()}>
            {text.attach}
          </Button>
        </Show>
        <span class="grow" />
        <div class={styles.row}>
          <Button onClick={props.onClose}>{common.cancel}</Button>
          <Button type="submit" kind="primary" busy={busy()}>
            {text.send}
          </Button>
        </div>
      </div>
      <DropFiles channel={signedName(forum)} onFiles={(files) => add([...files])} />
    </form>
  );
}

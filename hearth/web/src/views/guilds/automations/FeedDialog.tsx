// Adds a feed after a preview of its newest entry, or changes its address, and where and how it posts.
import { createSignal, type JSX, Show } from "solid-js";
import { changeFeed, checkFeed, createFeed } from "../../../actions/webhooks/feeds.ts";
import { deleteWebhook } from "../../../actions/webhooks/webhooks.ts";
import { addFieldWords } from "../../../core/api/refusals.ts";
import type { FeedObject } from "../../../core/api/schema.ts";
import type { Id } from "../../../core/api/types.ts";
import { isForum } from "../../../core/threads/threads.ts";
import { feeds as text } from "../../../i18n/feeds.ts";
import { confirm } from "../../../parts/shell/dialogs.ts";
import { requiresTag } from "../../../parts/threads/forum/Tags.tsx";
import { placeOf } from "../../../parts/webhooks/pieces.tsx";
import { managedChannels } from "../../../parts/webhooks/WebhookForm.tsx";
import { channels, isRestricted, may } from "../../../store/guilds/channels.ts";
import { rolesOf } from "../../../store/guilds/guilds.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { SelectField, TextField } from "../../../ui/Field.tsx";
import { sending } from "../../../ui/sending.ts";
import { attempt } from "../../../ui/toast.tsx";
import styles from "./Feeds.module.css";
import { type Answer, createSource, FeedSource, SecretQuestion } from "./FeedSource.tsx";

addFieldWords({ FEED_DUPLICATE: text.problems.duplicate });

type Option = [value: string, text: string];

/** Without `feed`, the dialog adds one. */
export function FeedDialog(props: { guildId: Id; feed?: FeedObject; onClose: () => void }): JSX.Element {
  const { guildId, feed, onClose } = props;
  const words = text.form;
  const [hasSource, setHasSource] = createSignal(!feed);
  const [laterAnswer, setLaterAnswer] = createSignal<Answer>("public");
  const [typedName, setName] = createSignal(feed?.name);
  const places = managedChannels(guildId).flatMap((id) => channels[id] ?? []);
  const suggested = places.find((one) => !isRestricted(one)) ?? places[0];
  const [channelId, setChannelId] = createSignal(feed?.channel_id ?? suggested?.id ?? "");
  const [chosenRole, setChosenRole] = createSignal(feed?.role_id ?? "");
  const [chosenTag, setChosenTag] = createSignal(feed?.tag_id ?? "");
  const channel = () => channels[channelId()];
  const source = createSource(channelId, feed?.url ?? "");
  // The site's title follows the answer, because it can repeat a secret.
  const name = () => typedName() ?? source.preview()?.name ?? "";
  const isFound = () => !hasSource() || Boolean(source.preview()?.name);
  // An edited feed may have found itself, so the server decides.
  const isDuplicate = () => !feed && (source.preview()?.channel_ids.includes(channelId()) ?? false);

  const roleOptions = (): Option[] => {
    const mayMentionAll = may(channel(), "MENTION_EVERYONE");
    const usable = rolesOf(guildId).filter(
      (role) => role.id !== guildId && (role.mentionable || mayMentionAll || role.id === feed?.role_id),
    );
    return [["", words.none], ...usable.map((role): Option => [role.id, role.name])];
  };
  const tagOptions = (): Option[] => {
    const forum = channel();
    const usable = (forum?.available_tags ?? []).filter(
      (tag) => !tag.moderated || may(forum, "MANAGE_THREADS") || tag.id === feed?.tag_id,
    );
    const options = usable.map((tag): Option => [tag.id, tag.name]);
    return !forum || !options.length || requiresTag(forum) ? options : [["", words.none], ...options];
  };
  // Another channel has other options, so an earlier choice may no longer be among them.
  const roleId = () => selectedOption(roleOptions(), chosenRole());
  const tagId = () => selectedOption(tagOptions(), chosenTag());

  const address = () => ({ url: source.url(), is_public: source.isPublic() });
  const add = () =>
    createFeed(channelId(), { ...address(), name: name().trim(), role_id: roleId() || null, tag_id: tagId() || null });
  const save = async (before: FeedObject) => {
    // Send only what was changed here: somebody else may have changed the rest. Setting the role takes the feed over.
    await changeFeed(before.id, {
      ...(hasSource() && address()),
      ...(!hasSource() && laterAnswer() === "secret" && { is_public: false }),
      ...(name() !== before.name && { name: name().trim() }),
      ...(channelId() !== before.channel_id && { channel_id: channelId() }),
      ...((roleId() !== (before.role_id ?? "") || (before.mention_denied && may(channel(), "MENTION_EVERYONE"))) && {
        role_id: roleId() || null,
      }),
      ...(tagId() !== (before.tag_id ?? "") && { tag_id: tagId() || null }),
    });
    if (before.problem && !hasSource()) void attempt(() => checkFeed(before.id));
  };
  const form = sending(async () => {
    if (!isFound()) return source.find();
    await (feed ? save(feed) : add());
    onClose();
  });
  const remove = (doomed: FeedObject) =>
    confirm({
      ...text.remove,
      title: text.remove.title({ name: doomed.name }),
      run: () => deleteWebhook(doomed.id).then(onClose),
    });
  const submitLabel = () => {
    if (!isFound()) return words.find;
    return feed ? words.save : text.add;
  };
  const isComplete = () => {
    if (!isFound()) return Boolean(source.url().trim());
    const isUnanswered = source.preview()?.may_be_secret && !source.answer();
    return Boolean(name().trim()) && !isDuplicate() && !isUnanswered;
  };
  const problem = () => (isDuplicate() ? text.problems.duplicate : form.error());
  return (
    <Dialog
      title={feed ? words.editTitle : text.add}
      intro={feed && <span class={styles.address}>{feed.url ?? feed.host}</span>}
      cancel={!feed}
      onClose={onClose}
      onSubmit={() => void form.send()}
      actions={
        <>
          {feed && (
            <>
              <Button kind="quiet" icon="trash" onClick={() => remove(feed)}>
                {text.remove.action}
              </Button>
              <span class="grow" />
            </>
          )}
          <Button type="submit" kind="primary" busy={form.busy()} disabled={!channelId() || !isComplete()}>
            {submitLabel()}
          </Button>
        </>
      }
    >
      <Show when={hasSource()}>
        <FeedSource source={source} onFind={() => void form.send()} />
      </Show>
      <Show when={!hasSource()}>
        <Show when={feed?.url} fallback={<p class="soft small">{words.keptSecret}</p>}>
          <SecretQuestion answer={laterAnswer()} onChange={setLaterAnswer} />
          <Show when={laterAnswer() === "secret"}>
            <p class="soft small">{text.form.earlierPosts}</p>
          </Show>
        </Show>
        <Button onClick={() => setHasSource(true)}>{words.changeAddress}</Button>
      </Show>
      <Show when={isFound()}>
        <TextField
          label={words.name}
          maxlength="80"
          autocomplete="off"
          value={name()}
          onInput={(event) => setName(event.currentTarget.value)}
        />
        <SelectField
          label={words.channel}
          hint={isForum(channel()) ? words.forum : undefined}
          options={managedChannels(guildId).map((id) => [id, placeOf(id)])}
          value={channelId()}
          onChange={(event) => setChannelId(event.currentTarget.value)}
        />
        <Show when={tagOptions().length}>
          <SelectField
            label={words.tag}
            options={tagOptions()}
            value={tagId()}
            onChange={(event) => setChosenTag(event.currentTarget.value)}
          />
        </Show>
        <Show when={roleOptions().length > 1}>
          <SelectField
            label={words.role}
            options={roleOptions()}
            value={roleId()}
            onChange={(event) => setChosenRole(event.currentTarget.value)}
          />
        </Show>
      </Show>
      <Show when={problem()}>
        <p class="bad" role="alert">
          {problem()}
        </p>
      </Show>
    </Dialog>
  );
}

/** Return the chosen value if it is an option, and otherwise the first one. */
function selectedOption(options: Option[], chosen: string): string {
  return options.some(([value]) => value === chosen) ? chosen : (options[0]?.[0] ?? "");
}

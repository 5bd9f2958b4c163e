// Creates an invite, to scan, share or copy.
import { createMemo, createSignal, type JSX, Show } from "solid-js";
import { loaded } from "../../ui/loaded.ts";
import { createResource, createBackgroundResource } from "../../ui/loading/resource.ts";
import { createInvite } from "../../actions/guilds/guilds.ts";
import { registration } from "../../actions/users/session.ts";
import { ownAuthority } from "../../actions/console/setup.ts";
import { createTargetedInvite } from "../../actions/community/welcome.ts";
import { P, resolve } from "../../core/guilds/permissions.ts";
import { inviteLink } from "../../core/console/setup.ts";
import { type Channel, ChannelType, GUEST_LINK_FLAG, type Id } from "../../core/api/types.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { hiddenChannels } from "../../i18n/hiddenChannels.ts";
import { channelName, channels, may, mayIn, worldOf } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { publicOrigin } from "../../store/shell/origins.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { Choice, SelectField, Switch, TextField } from "../../ui/Field.tsx";
import { copy } from "../../ui/clipboard.ts";
import { allHidden, HiddenChannels, hiddenIn } from "../imports/HiddenChannels.tsx";
import { span } from "../shell/durations.ts";
import { InviteCode, ShareInvite } from "./sharing.tsx";
import { InviteOptions } from "../community/welcome/InviteOptions.tsx";
import { invites } from "../../i18n/invites.ts";
import { InviteFriends } from "./InviteFriends.tsx";
import { ChannelInvites } from "./ChannelInvites.tsx";
import { Presets } from "../../ui/fields/Presets.tsx";
import { guests } from "../../i18n/guests.ts";
import { serverConfig } from "../../store/shell/serverConfig.ts";

const text = dialogs.invite;

const AGES: [string, string][] = [...[3600, 86_400, 604_800, 2_592_000].map((age): [string, string] => [String(age), span(age)]), ["0", text.never]];
/** A guest link lasts for a week at most. */
const GUEST_AGES = AGES.slice(0, 3);
const USES: [string, string][] = [["0", text.unlimited], ...[1, 5, 25, 100].map((count): [string, string] => [String(count), text.times({ count })])];

function canInviteGuests(channel: Channel | undefined): boolean {
  if (channel?.type !== ChannelType.VOICE || channel.nsfw || channel.creates_rooms || channel.temporary?.locked) return false;
  return Boolean(serverConfig().guest_links) && may(channel, "INVITE_GUESTS") && may(channel, "CONNECT");
}

export function InvitePeople(props: { channelId: Id; onClose: () => void }): JSX.Element {
  const [age, setAge] = createSignal("604800");
  const [uses, setUses] = createSignal("0");
  const [roleIds, setRoleIds] = createSignal<Id[]>([]);
  const [temporary, setTemporary] = createSignal(false);
  const [file, setFile] = createSignal<File>();
  const [kind, setKind] = createSignal<"member" | "guest">("member");
  const isForGuests = () => kind() === "guest";
  const chosen = createMemo(() => {
    const limits = { max_age: Number(age()), max_uses: Number(uses()) };
    if (isForGuests()) return { ...limits, flags: GUEST_LINK_FLAG, list: undefined };
    return { ...limits, role_ids: roleIds(), temporary: temporary(), list: file() };
  });
  // Only the first link is made unasked. One at every change would leave invites with half of the limits behind.
  const [requested, setRequested] = createSignal(chosen());
  const isOutdated = () => chosen() !== requested();
  const [invite, { refetch }] = createResource(
    requested,
    async ({ list, ...options }) => {
      const made = list ? createTargetedInvite(props.channelId, options, list) : createInvite(props.channelId, options);
      const [{ code }, authority] = await Promise.all([made, ownAuthority()]);
      return { code, link: inviteLink(code, publicOrigin(), authority) };
    },
  );
  const [closed, setClosed] = createSignal(false);
  createBackgroundResource(() => registration().then((server) => setClosed([server, ...server.providers].every((way) => way.mode === "closed"))));
  const channel = () => channels[props.channelId];
  const guildId = () => channel()?.guild_id ?? "";
  const community = () => guilds[guildId()]?.name ?? "";
  /** Return whether a newcomer with the invite's roles sees the channel. */
  const seen = () => {
    const world = worldOf(guildId());
    const newcomer = { user: { id: "" }, roles: roleIds(), communication_disabled_until: null };
    return !world || (resolve(world, newcomer, channel() ?? null, 0) & P.VIEW_CHANNEL) !== 0n;
  };
  // The earlier link has other limits than the fields show, so nobody may pass it on.
  const shown = () => (isOutdated() || invite.loading ? undefined : loaded(invite));
  const link = () => shown()?.link ?? "";
  const mustCreate = () => isOutdated() || Boolean(invite.error);
  const chooseKind = (next: "member" | "guest") => {
    setKind(next);
    setAge(next === "guest" ? "86400" : "604800");
    setRequested(chosen());
  };
  const intro = () => {
    const name = channel()?.name ?? "";
    if (isForGuests()) return guests.link.intro({ channel: name });
    if (!seen()) return hiddenChannels.landing({ channel: `#${name}` });
    return (closed() ? text.introClosed : text.intro)({ channel: `#${channel() ? channelName(channel()!) : ""}` });
  };
  const submit = () => {
    if (isOutdated()) setRequested(chosen());
    else if (invite.error) void refetch();
    else void copy(link());
  };
  return (
    <Dialog
      page
      title={text.title({ community: community() })}
      intro={intro()}
      onClose={props.onClose}
      onSubmit={submit}
      actions={
        <>
          <ShareInvite community={community()} link={link()} />
          <Button type="submit" kind="primary" icon={mustCreate() ? "link" : "copy"} busy={invite.loading && !isOutdated()} autofocus>
            {mustCreate() ? invites.create : text.copy}
          </Button>
        </>
      }
    >
      <Show when={canInviteGuests(channel())}>
        <Choice label={guests.link.kind} value={kind()} options={[["member", guests.link.member], ["guest", guests.link.guest]]} onChange={chooseKind} />
      </Show>
      <Show when={!isForGuests() && !seen() && allHidden(guildId()) && mayIn(guildId(), "ADMINISTRATOR")}>
        <HiddenChannels guildId={guildId()} hidden={hiddenIn(guildId())} />
      </Show>
      <InviteFriends link={link()} />
      <InviteCode invite={shown()} />
      <TextField label={text.link} readonly value={link()} error={invite.error && !isOutdated() ? (invite.error as Error).message : undefined} onFocus={(event) => event.currentTarget.select()} />
      <Presets label={text.age} value={age()} options={isForGuests() ? GUEST_AGES : AGES} onChange={setAge} />
      <SelectField label={text.uses} value={uses()} options={USES} onChange={(event) => setUses(event.currentTarget.value)} />
      <div hidden={isForGuests()}>
        <InviteOptions guildId={guildId()} roleIds={roleIds()} onRoles={setRoleIds} onFile={setFile}>
          <Switch label={invites.temporary} hint={invites.temporaryHint} checked={temporary()} onChange={setTemporary} />
        </InviteOptions>
      </div>
      <Show when={may(channel(), "MANAGE_CHANNELS")}>
        <ChannelInvites channelId={props.channelId} exceptCode={shown()?.code} />
      </Show>
    </Dialog>
  );
}

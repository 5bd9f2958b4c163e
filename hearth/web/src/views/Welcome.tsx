// The last steps of the setup: the first community, and an invite to it.
import { createSignal, type JSX, Show } from "solid-js";
import { createFirst, firstInvite, ownAuthority, voicePorts } from "../actions/setup.ts";
import { inviteLink } from "../core/setup.ts";
import { dialogs } from "../i18n/dialogs.ts";
import { welcome as text } from "../i18n/setup.ts";
import { Avatar } from "../ui/Avatar.tsx";
import { Button } from "../ui/Button.tsx";
import { copy } from "../ui/clipboard.ts";
import { TextField } from "../ui/Field.tsx";
import { Picture } from "../ui/Picture.tsx";
import { navigate } from "../ui/router.ts";
import { sending } from "../ui/sending.ts";
import styles from "./Setup.module.css";
import { Cards, Page } from "./SetupParts.tsx";

const SETS = ["friends", "games", "team", "plain"] as const;

interface Invited {
  path: string;
  code: string;
  link: string;
}

const listed = (names: string) => names.split(", ");

export default function Welcome(): JSX.Element {
  const [name, setName] = createSignal("");
  const [icon, setIcon] = createSignal<string | null>(null);
  const [set, setSet] = createSignal<(typeof SETS)[number]>("friends");
  const [invited, setInvited] = createSignal<Invited>();
  // If only the invite fails, the next try must not create a second community.
  let made: Awaited<ReturnType<typeof createFirst>> | undefined;
  const { busy, error, send } = sending(async () => {
    const { texts, voices } = dialogs.add.first;
    const chosen = text.sets[set()];
    made ??= await createFirst(name().trim(), icon(), { texts, voices, text: listed(chosen.text), voice: listed(chosen.voice) });
    const [code, authority] = await Promise.all([firstInvite(made.channel), ownAuthority()]);
    const link = inviteLink(code, location.origin, authority);
    setInvited({ path: `/channels/${made.guild}/${made.channel}`, code, link });
  });
  const options = SETS.map((value) => {
    const each = text.sets[value];
    const written = listed(each.text).map((one) => `#${one}`);
    return { value, title: each.title, about: `${written.join(" · ")}\n${text.voices({ names: each.voice })}` };
  });
  return (
    <Show when={!invited()} fallback={<Invite name={name().trim()} invited={invited() as Invited} />}>
      <Page step={2} title={text.title} intro={text.intro} onSubmit={() => void send()}>
        <TextField
          label={dialogs.name}
          placeholder={dialogs.add.example}
          maxlength="100"
          ref={(element: HTMLInputElement) => queueMicrotask(() => element.focus())}
          error={error()}
          value={name()}
          onInput={(event) => setName(event.currentTarget.value)}
        />
        <Picture label={text.icon} present={icon() !== null} onChoose={setIcon}>
          <Avatar id="1" name={name()} src={icon() ?? undefined} size={64} square />
        </Picture>
        <Cards label={text.channels} value={set()} options={options} onChange={setSet} />
        <Button type="submit" kind="primary" wide busy={busy()} disabled={name().trim().length < 2}>
          {text.action}
        </Button>
        <Button kind="quiet" onClick={() => navigate("/", { replace: true })}>
          {text.skip}
        </Button>
      </Page>
    </Show>
  );
}

function Invite(props: { name: string; invited: Invited }): JSX.Element {
  const [ports, setPorts] = createSignal("");
  void voicePorts().then((found) => setPorts(found.join(", ")));
  const link = () => <a href="/voice-check" target="_blank">{text.voiceLink}</a>;
  return (
    <Page step={3} title={text.invite} intro={text.inviteIntro}>
      <img class={styles.qr} src={`/qr/invite/${props.invited.code}.svg`} alt={text.qr} />
      <div class={styles.link}>
        <TextField label={text.link} readonly value={props.invited.link} onFocus={(event) => event.currentTarget.select()} />
        <Button icon="copy" onClick={() => void copy(props.invited.link)}>
          {text.copy}
        </Button>
      </div>
      <Button kind="primary" wide onClick={() => navigate(props.invited.path, { replace: true })}>
        {text.open({ community: props.name })}
      </Button>
      <p class={styles.foot}>
        {ports() ? text.voiceAt({ ports: ports(), link: link() }) : text.voice({ link: link() })}
      </p>
    </Page>
  );
}

// The unsaved changes of the main profile or of one guild profile. They survive a change of page.
import { createStore } from "solid-js/store";
import { changeGuildProfile } from "../../../actions/users/profiles.ts";
import { changeAccount } from "../../../actions/users/session.ts";
import { avatarUrl, memberAvatarUrl } from "../../../core/api/cdn.ts";
import { bannerUrl } from "../../../core/users/banner.ts";
import { hexColor } from "../../../core/users/profile.ts";
import type { Id } from "../../../core/api/types.ts";
import { type Draft, draftOf } from "../../../parts/shell/drafts.ts";
import { memberOf } from "../../../store/guilds/guilds.ts";
import { me, myId } from "../../../store/users/session.ts";

/** Data URIs are too large for the browser storage that carries text drafts across an update. */
const [images, setImages] = createStore<Record<string, string | undefined>>({});

/** The draft of an image is its URL, or "" for none. */
function imageDraft(name: string, savedUrl: () => string | undefined): Draft {
  const key = `${myId()}.${name}`;
  const saved = () => savedUrl() ?? "";
  const value = () => images[key] ?? saved();
  return Object.assign(value, {
    set: (url: string) => setImages(key, url === saved() ? undefined : url),
    changed: () => value() !== saved(),
    clear: () => setImages(key, undefined),
  });
}

/** Return a field for a request. Unchanged fields are left out, so that changes from other devices stay. */
function changeOf(field: Draft): string | null | undefined {
  return field.changed() ? field().trim() || null : undefined;
}

export interface ProfileDraft {
  fields: { name: Draft; bio: Draft; avatar: Draft; banner: Draft; pronouns?: Draft; color?: Draft };
  save: () => Promise<void>;
}

export function mainProfileDraft(): ProfileDraft {
  const fields = {
    name: draftOf("account.name", () => me().global_name ?? ""),
    pronouns: draftOf("account.pronouns", () => me().pronouns ?? ""),
    bio: draftOf("account.bio", () => me().bio ?? ""),
    color: draftOf("account.color", () => hexColor(me().accent_color) ?? ""),
    avatar: imageDraft("avatar", () => avatarUrl(me())),
    banner: imageDraft("banner", () => bannerUrl(myId(), me().banner)),
  };
  const save = () => {
    const color = changeOf(fields.color);
    return changeAccount({
      global_name: changeOf(fields.name),
      pronouns: changeOf(fields.pronouns),
      bio: changeOf(fields.bio),
      accent_color: typeof color === "string" ? Number.parseInt(color.slice(1), 16) : color,
      avatar: changeOf(fields.avatar),
      banner: changeOf(fields.banner),
    });
  };
  return { fields, save };
}

/** The caller loads the bio, because members from the gateway lack it. */
export function guildProfileDraft(guildId: Id, bio: string): ProfileDraft {
  const [saved, setSaved] = createStore({ bio });
  const member = () => memberOf(guildId, myId());
  const fields = {
    name: draftOf(`profile.${guildId}.nick`, () => member()?.nick ?? ""),
    bio: draftOf(`profile.${guildId}.bio`, () => saved.bio),
    avatar: imageDraft(`${guildId}.avatar`, () => memberAvatarUrl(guildId, myId(), member()?.avatar)),
    banner: imageDraft(`${guildId}.banner`, () => bannerUrl(myId(), member()?.banner, guildId)),
  };
  const save = async () => {
    const sentBio = fields.bio().trim();
    await changeGuildProfile(guildId, {
      nick: changeOf(fields.name),
      bio: changeOf(fields.bio),
      avatar: changeOf(fields.avatar),
      banner: changeOf(fields.banner),
    });
    setSaved({ bio: sentBio });
  };
  return { fields, save };
}

// Changes and imports the user's characters.
import { request } from "../../api/client.ts";
import { Refusal } from "../../core/api/refusal.ts";
import type { CharacterImportObject } from "../../core/api/schema.ts";
import type { Id, OwnCharacter } from "../../core/api/types.ts";
import { apply } from "../../store/index.ts";
import { loadCharacters } from "./characterList.ts";

const PATH = "/users/@me/characters";

const note = (character: OwnCharacter) => apply("USER_CHARACTERS_UPDATE", { id: character.id, character });

/** The avatar is a data URI, or null to remove it. */
type CharacterForm = Partial<Pick<OwnCharacter, "name" | "tags" | "avatar">>;

export async function createCharacter(body: CharacterForm): Promise<void> {
  note(await request<OwnCharacter>("POST", PATH, { body }));
}

export async function updateCharacter(id: Id, body: CharacterForm): Promise<void> {
  note(await request<OwnCharacter>("PATCH", `${PATH}/${id}`, { body }));
}

export async function deleteCharacter(id: Id): Promise<void> {
  await request("DELETE", `${PATH}/${id}`);
  apply("USER_CHARACTERS_UPDATE", { id, character: null });
}

/** Import the export file of Tupperbox or PluralKit, without the avatars. */
export async function importCharacters(file: File): Promise<CharacterImportObject> {
  const result = await request<CharacterImportObject>("POST", `${PATH}/imports`, { body: { file: await file.text() } });
  await loadCharacters();
  return result;
}

/** Let the server download an imported character's avatar. */
export async function downloadAvatar(id: Id, url: string): Promise<"done" | "lost" | "disabled"> {
  try {
    note(await request<OwnCharacter>("PUT", `${PATH}/${id}/avatar`, { body: { url } }));
    return "done";
  } catch (error) {
    if (!(error instanceof Refusal) || error.passing) throw error;
    const { errors } = (error.details ?? {}) as { errors?: { url?: { _errors: { code: string }[] } } };
    return errors?.url?._errors[0]?.code === "DOWNLOADS_DISABLED" ? "disabled" : "lost";
  }
}

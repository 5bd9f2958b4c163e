// The communities in which the user has confirmed their age on this device.
import type { Id } from "../../core/api/types.ts";
import { remembered } from "../shell/kept.ts";

const [confirmedGuilds, setConfirmedGuilds] = remembered<Id[]>("ageConfirmed", []);

export const isAgeConfirmed = (guildId: Id): boolean => confirmedGuilds().includes(guildId);

export const confirmAge = (guildId: Id): void => setConfirmedGuilds([...confirmedGuilds(), guildId]);

// Changes a voice room.
import { request } from "../../api/client.ts";
import type { VoiceRoomPatch } from "../../core/api/schema.ts";
import type { Channel, Id } from "../../core/api/types.ts";
import { apply } from "../../store/index.ts";

export async function changeVoiceRoom(channelId: Id, change: VoiceRoomPatch): Promise<void> {
  apply("CHANNEL_UPDATE", await request<Channel>("PATCH", `/channels/${channelId}/temporary`, { body: change }));
}

"""The preset dictionary for gateway events: the constant text of the most frequent ones.

Each connection receives it, so it can change in any release. It must end with its only newline.
The most common text comes last, where references to it are shortest.
"""

from typing import Final

_USER = (
    b'{"id":"","username":"","global_name":null,"avatar":null,"discriminator":"0",'
    b'"public_flags":0,"flags":0,"primary_guild":null,"avatar_decoration_data":null}'
)
_MEMBER = (
    b'"member":{"roles":[],"joined_at":"202000+00:00","nick":null,"avatar":null,'
    b'"communication_disabled_until":null,"flags":0,"deaf":false,"mute":false,"banner":null,'
    b'"premium_since":null,"pending":false,"user":' + _USER
)

DICTIONARY: Final = (
    b',"op":0,"t":"VOICE_STATE_UPDATE","session_id":"","self_deaf":false,"self_mute":false,'
    b'"self_stream":false,"self_video":false,"suppress":false,"request_to_speak_timestamp":null'
    b',"op":0,"t":"FOCUS_UPDATE","d":{"nonce":,"quiet_ms":{"'
    b',"op":0,"t":"CHANNEL_HEADS_UPDATE","d":{"'
    b',"op":0,"t":"MESSAGE_ACK","d":{"channel_id":"","version":'
    b',"op":0,"t":"GUILD_MEMBER_LIST_UPDATE","d":{"guild_id":"","id":"everyone","member_count":'
    b',"online_count":,"groups":[{"id":"online","count":},{"id":"offline","count":}],"ops":['
    b'{"op":"DELETE","index":},{"op":"INSERT","index":},{"op":"UPDATE","index":,"item":{"member":'
    b',"presence":{"user":{"id":"","status":"offline","activities":[],"client_status":{}}}'
    b',"op":0,"t":"MESSAGE_REACTION_ADD","d":{"user_id":"","message_id":"",'
    b'"emoji":{"id":null,"name":""},"burst":false,"type":0,"message_author_id":"'
    b',"message_reference":{"type":0,"},"referenced_message":{"id":"'
    b',"op":0,"t":"TYPING_START","d":{"channel_id":"'
    b',"op":0,"t":"MESSAGE_CREATE","d":{"id":"","type":0,"channel_id":"","author":%b,"content":"",'
    b'"timestamp":"202000+00:00","edited_timestamp":null,"tts":false,"mention_everyone":false,'
    b'"mentions":[],"mention_roles":[],"embeds":[],"flags":0,"attachments":[],"components":[],'
    b'"pinned":false,"nonce":"","guild_id":"",%b}}}'
    b',"op":0,"t":"PRESENCES_UPDATE","d":{"presences":[{"user":{"id":"'
    b',"op":0,"t":"PRESENCE_UPDATE","d":{"user":{"id":""},"guild_id":"'
    b'","status":"idle","activities":[],"client_status":{"web":"idle"}}}'
    b'","status":"online","activities":[],"client_status":{"web":"online"}}}\n'
) % (_USER, _MEMBER)

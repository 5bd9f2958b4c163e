"""Serialized types that no operation or commit type leads to. Nested types need no entry.

The keys identify them in the golden lists, so a key stays when its class is renamed.
"""

from hearth.actions.bots.endpoints import _Pong
from hearth.actions.bots.interaction_objects import Resolved
from hearth.actions.messages.schedule_nonces import Known
from hearth.actions.people.sso import Begun, Vouched
from hearth.commands.checkup import Finding
from hearth.core.cluster.leases import Question, Vote
from hearth.core.cluster.nodes import Packet
from hearth.core.cluster.status import Status
from hearth.core.components.forms import ComponentType
from hearth.core.gif_urls import ProxyTarget
from hearth.core.imports.export_format import Manifest as ImportManifest
from hearth.core.imports.foreign import ForeignBan, ForeignMember, ForeignMessage, Survey
from hearth.core.imports.state import State as ImportState
from hearth.core.models.automod import ActionType, Trigger
from hearth.core.models.channels import ChannelType, OverwriteType
from hearth.core.models.commands import NewCommandObject
from hearth.core.models.embeds import EmbedObject
from hearth.core.models.forums import ChannelFlag
from hearth.core.models.gifs import GifLibrary
from hearth.core.models.guilds import Snapshot
from hearth.core.models.interaction_metadata import InteractionType
from hearth.core.models.interactions import CallbackType
from hearth.core.models.messages import MentionedUserObject, MessageFlag, MessageType
from hearth.core.models.notifying import Decision, Preferences
from hearth.core.models.presence import PresenceObject
from hearth.core.models.search import Hits
from hearth.core.models.settings import ReadStateObject
from hearth.core.models.social import RelationshipType
from hearth.core.pages import Page as ImagePage
from hearth.core.permissions import Rule
from hearth.core.ports.backups import Manifest as BackupManifest
from hearth.core.ports.mailer import Letter
from hearth.core.ports.message_log import Attached, Tally
from hearth.core.ports.message_log import Kind as StoredJournalEntryType
from hearth.core.ports.pictures import Banner
from hearth.core.previews import Preview
from hearth.core.search import Document, Progress, _Embed
from hearth.net.admin import Asked as CliRequest
from hearth.net.certificates.acme import _Authorization, _Directory, _Order, _RenewalInfo
from hearth.net.certificates.renewal import Failure
from hearth.net.cluster.feed import Logged
from hearth.net.cluster.guide import Load, View
from hearth.net.cluster.jobs import ClearSearch, Find, Push, ReadPage
from hearth.net.cluster.owner import Joining, Welcome
from hearth.net.gateway.conversation import Identify as GatewayIdentify
from hearth.net.gateway.conversation import Resume as GatewayResume
from hearth.net.gateway.conversation import _Payload as GatewayPayload
from hearth.net.gateway.conversation import _Qos, _Said
from hearth.net.gateway.mine import Capability
from hearth.net.gateway.refusals import _LogIn
from hearth.net.gateway.saved import Saved
from hearth.net.gateway.trace import _Opcode
from hearth.net.outside.fcm import Account, _Refusal, _Token
from hearth.net.outside.gif_providers import Rendition
from hearth.net.outside.oidc import Claims, Discovery
from hearth.net.outside.orders import Answer as PushResponse
from hearth.net.outside.orders import Begin
from hearth.net.outside.orders import Order as PushRequest
from hearth.net.voice.conversation import Caller, SelectProtocol, Speaking, Video, _Beat
from hearth.net.voice.conversation import Identify as VoiceIdentify
from hearth.net.voice.conversation import Resume as VoiceResume
from hearth.net.voice.conversation import _Payload as VoicePayload
from hearth.net.voice.direct_messages import Allow, Candidates, Description, Flows
from hearth.net.workers.moves import Turn, _Count, _Moved
from hearth.net.workers.owner import Follow, Told
from hearth.net.workers.reads import Count, Extras, Fetch, Marked
from hearth.net.workers.reads import Page as RpcPage
from hearth.net.workers.wire import Kind as RpcFrameType
from hearth.server.backup_schedule import Order as BackupRequest
from hearth.server.backup_schedule import State as BackupState
from hearth.server.import_reader import Reading, _End
from hearth.server.machine import Checked
from hearth.server.node_tls import Call
from hearth.server.recovery import Answer as RestoreResponse
from hearth.server.recovery import Wish
from hearth.server.setup import Request
from hearth.server.setup import State as SetupState
from hearth.server.succession import Legacy
from hearth.sfu.control import Order as SfuRequest
from hearth.sfu.control import Word
from hearth.store.cassandra.local_copy import Undo
from hearth.store.cassandra.moving import _Filling
from hearth.store.comparing import State as TransferComparison
from hearth.store.directory.notifying import _Shared
from hearth.store.file_move import FileMove
from hearth.store.identity import Identity
from hearth.store.imports.dce.forms import Head
from hearth.store.imports.dce.forms import Message as DceMessage
from hearth.store.imports.hearth_export import _WithFiles
from hearth.store.imports.import_folder import _Upload
from hearth.store.imports.slack.forms import Channel, User
from hearth.store.imports.slack.forms import Message as SlackMessage
from hearth.store.moving import State as TransferState
from hearth.store.moving_state import Move
from hearth.store.replacing import Order as RestorePlan
from hearth.store.restore import Restored
from hearth.store.search_tables import Change
from hearth.store.upgrades.nodes import Holder
from hearth.store.upgrades.program import Previous
from hearth.store.upgrades.rollback import Rollback
from hearth.store.vault.vault import Owner
from hearth.world.languages import _Kept
from hearth.world.link import Asked as RpcRequest
from hearth.world.link import _Answer

FORMATS: dict[str, object] = {
    "acme_authorization": _Authorization,
    "acme_directory": _Directory,
    "acme_failure": Failure,
    "acme_order": _Order,
    "acme_renewal_info": _RenewalInfo,
    "api_automod_action": ActionType,
    "api_automod_trigger": Trigger,
    "api_callback_type": CallbackType,
    "api_channel_flag": ChannelFlag,
    "api_channel_type": ChannelType,
    "api_component_type": ComponentType,
    "api_embed": EmbedObject,
    "api_interaction_type": InteractionType,
    "api_mentioned_user": MentionedUserObject,
    "api_message_flag": MessageFlag,
    "api_message_type": MessageType,
    "api_new_command": NewCommandObject,
    "api_overwrite_type": OverwriteType,
    "api_permission_rule": Rule,
    "api_pong": _Pong,
    "api_presence": PresenceObject,
    "api_read_state": ReadStateObject,
    "api_relationship_type": RelationshipType,
    "api_resolved": Resolved,
    "backup_manifest": BackupManifest,
    "backup_owner": Owner,
    "backup_request": BackupRequest,
    "backup_state": BackupState,
    "cassandra_progress": _Filling,
    "cassandra_undo": Undo,
    "cli_doctor": Checked,
    "cli_finding": Finding,
    "cli_request": CliRequest,
    "cli_restore": Restored,
    "cluster_batch": Logged,
    "cluster_clear_search_job": ClearSearch,
    "cluster_identity": Identity,
    "cluster_join": Joining,
    "cluster_lease_request": Question,
    "cluster_load": Load,
    "cluster_packet": Packet,
    "cluster_preview": Preview,
    "cluster_preview_job": ReadPage,
    "cluster_push_job": Push,
    "cluster_search_hits": Hits,
    "cluster_search_job": Find,
    "cluster_status": Status,
    "cluster_tls_request": Call,
    "cluster_view": View,
    "cluster_vote": Vote,
    "cluster_welcome": Welcome,
    "dce_head": Head,
    "dce_message": DceMessage,
    "fcm_account": Account,
    "fcm_error": _Refusal,
    "fcm_token": _Token,
    "gateway_capability": Capability,
    "gateway_identify": GatewayIdentify,
    "gateway_identify_fields": _Said,
    "gateway_login": _LogIn,
    "gateway_opcode": _Opcode,
    "gateway_payload": GatewayPayload,
    "gateway_qos": _Qos,
    "gateway_resume": GatewayResume,
    "gateway_sessions": Saved,
    "gif_rendition": Rendition,
    "image_banner": Banner,
    "image_page": ImagePage,
    "import_ban": ForeignBan,
    "import_files": _WithFiles,
    "import_manifest": ImportManifest,
    "import_member": ForeignMember,
    "import_message": ForeignMessage,
    "import_reader_end": _End,
    "import_reader_options": Reading,
    "import_state": ImportState,
    "import_survey": Survey,
    "import_upload": _Upload,
    "oidc_claims": Claims,
    "oidc_discovery": Discovery,
    "p2p_allow": Allow,
    "p2p_candidates": Candidates,
    "p2p_description": Description,
    "p2p_flows": Flows,
    "push_begin": Begin,
    "push_request": PushRequest,
    "push_response": PushResponse,
    "restore_plan": RestorePlan,
    "restore_request": Wish,
    "restore_response": RestoreResponse,
    "rpc_barrier": Turn,
    "rpc_count": Count,
    "rpc_extras": Extras,
    "rpc_fetch": Fetch,
    "rpc_follow": Follow,
    "rpc_frame_type": RpcFrameType,
    "rpc_handover": _Moved,
    "rpc_handover_count": _Count,
    "rpc_hello": Told,
    "rpc_marked": Marked,
    "rpc_message_extras": Attached,
    "rpc_page": RpcPage,
    "rpc_request": RpcRequest,
    "rpc_response": _Answer,
    "rpc_snapshot": Snapshot,
    "rpc_tally": Tally,
    "search_change": Change,
    "search_document": Document,
    "search_embed": _Embed,
    "search_progress": Progress,
    "setup_request": Request,
    "setup_state": SetupState,
    "sfu_event": Word,
    "sfu_request": SfuRequest,
    "slack_channel": Channel,
    "slack_message": SlackMessage,
    "slack_user": User,
    "stored_decision": Decision,
    "stored_email": Letter,
    "stored_gifs": GifLibrary,
    "stored_journal_entry_type": StoredJournalEntryType,
    "stored_locale": _Kept,
    "stored_nonce": Known,
    "stored_preferences": Preferences,
    "stored_shared_preferences": _Shared,
    "supervisor_state": Legacy,
    "ticket_gif_proxy": ProxyTarget,
    "ticket_sso_identity": Vouched,
    "ticket_sso_state": Begun,
    "transfer_comparison": TransferComparison,
    "transfer_files": FileMove,
    "transfer_plan": Move,
    "transfer_state": TransferState,
    "upgrade_holder": Holder,
    "upgrade_previous": Previous,
    "upgrade_rollback": Rollback,
    "voice_caller": Caller,
    "voice_heartbeat": _Beat,
    "voice_identify": VoiceIdentify,
    "voice_payload": VoicePayload,
    "voice_resume": VoiceResume,
    "voice_select_protocol": SelectProtocol,
    "voice_speaking": Speaking,
    "voice_video": Video,
}

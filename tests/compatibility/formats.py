"""Serialized types that no operation or commit type leads to. Nested types need no entry.

The keys identify them in the golden lists, so a key stays when its class is renamed.
"""

from hearth.actions.bots.interactions.http_endpoints import _Pong
from hearth.actions.bots.interactions.payloads import ResolvedData
from hearth.actions.imports import remote_source
from hearth.actions.messages.automod_actions import PendingAction
from hearth.actions.users.auth.security_emails import LoginFacts
from hearth.actions.users.auth.sso import SsoFlowTicket, SsoSignupTicket
from hearth.commands.doctor.findings import Finding
from hearth.core.backups.manifest import BackupManifest
from hearth.core.backups.restrictions import Removal
from hearth.core.bots.commands.models import NewCommandObject
from hearth.core.bots.components.forms import ComponentType
from hearth.core.bots.interactions.message_metadata import InteractionType
from hearth.core.bots.interactions.models import CallbackType
from hearth.core.cluster.nodes import GossipPacket, NodeRecord
from hearth.core.cluster.presence.gossip import PresenceMessage
from hearth.core.cluster.presence.records import PresenceRecord, RelayNotice
from hearth.core.cluster.presence.router import RelayBatch
from hearth.core.cluster.reachability import LinkReport
from hearth.core.cluster.status import ClusterStatus
from hearth.core.counters import CounterValue
from hearth.core.guilds.channels import ChannelType, OverwriteType
from hearth.core.guilds.models import Snapshot
from hearth.core.guilds.partial import CommitMembers
from hearth.core.imports.export_format import GuildExportManifest
from hearth.core.imports.foreign import ForeignBan, ForeignMember, ForeignMessage, SourceSurvey
from hearth.core.imports.models import ImportStatus
from hearth.core.messages import character_imports
from hearth.core.messages.embeds import EmbedObject
from hearth.core.messages.files.image_processor import WidgetBanner
from hearth.core.messages.gifs.models import GifLibrary
from hearth.core.messages.gifs.proxy_urls import ProxyTarget
from hearth.core.messages.log import EntryKind, JournalRow, MarkCount, MessageMarks
from hearth.core.messages.log_rules import Tally
from hearth.core.messages.models import MentionedUserObject, MessageFlag, MessageType
from hearth.core.messages.outlines import EventOutline
from hearth.core.messages.previews.open_graph import PageMetadata
from hearth.core.messages.search.index import (
    IndexedAggregate,
    IndexProgress,
    SearchDocument,
    _Embed,
)
from hearth.core.messages.search.shards import ShardSnapshot
from hearth.core.moderation.automod.models import ActionType, Trigger
from hearth.core.notifications.email.ports import OutgoingEmail
from hearth.core.notifications.models import Decision, NotificationPreferences
from hearth.core.permissions import PermissionRule
from hearth.core.threads.forums import ChannelFlag
from hearth.core.users.presence import PresenceObject
from hearth.core.users.relationships import RelationshipType
from hearth.core.users.settings import ReadStateObject
from hearth.core.webhooks.feeds.candidates import _WebFinger
from hearth.core.webhooks.feeds.models import FeedDocument
from hearth.core.webhooks.feeds.selection import FeedHistory
from hearth.net.admin_server import AdminRequest
from hearth.net.cluster.bus.records import Entry as BusEntry
from hearth.net.cluster.bus.recovery import Checkpoint as BusCheckpoint
from hearth.net.cluster.bus.repair import ResendRequest
from hearth.net.cluster.bus.split_brain import GenerationRequest
from hearth.net.cluster.leader_discovery import ClusterView, WorkerLoad
from hearth.net.cluster.presence.relay import ProcessReport
from hearth.net.cluster.protocol import ProcessIdentity, ReplicaSeed, Request, Response, Welcome
from hearth.net.cluster.sessions import callers, mailbox
from hearth.net.cluster.sessions.locations import Location as SessionLocation
from hearth.net.cluster.sessions.records import SessionRecord, SessionState
from hearth.net.gateway.protocol import Identify as GatewayIdentify
from hearth.net.gateway.protocol import ReadMarks, _IdentifyFields, _Qos
from hearth.net.gateway.protocol import Resume as GatewayResume
from hearth.net.gateway.protocol import _Payload as GatewayPayload
from hearth.net.gateway.ready_user import Capability
from hearth.net.gateway.request_log import _LoginPayload
from hearth.net.gateway.saved_sessions import SessionFile
from hearth.net.gateway.trace import _Opcode
from hearth.net.outbound.gif_providers import Rendition
from hearth.net.outbound.oidc import IdTokenClaims, OidcDiscovery, RefreshState
from hearth.net.outbound.push.fcm import ServiceAccount, _ErrorResponse, _Token
from hearth.net.outbound.push.ipc import PushRequest, PushResponse, PushSenderConfig
from hearth.net.tls.acme import _Authorization, _Directory, _Order, _RenewalInfo
from hearth.net.tls.renewal import RenewalFailure
from hearth.net.voice.p2p_signals import (
    AllowSignal,
    CandidatesSignal,
    DescriptionSignal,
    FlowsSignal,
)
from hearth.net.voice.protocol import (
    SelectProtocol,
    Speaking,
    VideoUpdate,
    VoiceClientInfo,
    VoiceIdentify,
    VoiceResume,
    _HeartbeatData,
)
from hearth.net.voice.protocol import _Payload as VoicePayload
from hearth.net.workers.connection import FrameKind
from hearth.net.workers.leader import LeaderInfo, LoggedBatch, RefollowRequest
from hearth.net.workers.log_reads import (
    AroundRead,
    CountRead,
    ExtrasRead,
    FetchRead,
    MarksRead,
    NewestPage,
    NewestRead,
    PageRead,
)
from hearth.net.workers.session_transfer import TransferBarrier, _TransferPayload, _TransferSummary
from hearth.runtime.languages import _LocaleSetting
from hearth.runtime.rpc import RpcRequest, _RpcResponse
from hearth.server.backups.recovery import RestoreRequest, RestoreResponse
from hearth.server.backups.request import BackupRequest
from hearth.server.backups.schedule import SchedulerState
from hearth.server.cluster.broker import BrokerNote
from hearth.server.cluster.tls import TlsSyncRequest
from hearth.server.imports.reader_process import ReaderOptions, _End
from hearth.server.operator.maintenance import DoctorOutput
from hearth.server.tls.setup_page import SetupRequest, SetupState
from hearth.server.workers.reexec import SupervisorHandover
from hearth.sfu.control import ControlEvent, ControlRequest
from hearth.store.backups.local import LocalTestResult
from hearth.store.backups.repository import RepositoryClaim
from hearth.store.backups.restore import RestoreResult
from hearth.store.backups.swap import RecoveryPlan
from hearth.store.cassandra.bulk.ownership import Filling
from hearth.store.cassandra.legacy.schema import ReplicaPosition
from hearth.store.cassandra.tables import StoredBatch
from hearth.store.files.bucket_claim import StampedClaim
from hearth.store.files.bucket_location import BucketLocation
from hearth.store.files.scrub import ScrubState
from hearth.store.identity import ServerIdentity
from hearth.store.imports.dce.schema import DceHeader, DceMessage
from hearth.store.imports.hearth_export import _WithFiles
from hearth.store.imports.import_folder import _Upload
from hearth.store.imports.slack.schema import SlackChannel, SlackExportMessage, SlackUser
from hearth.store.location import LocationRecord
from hearth.store.messages.gaps import LogGaps
from hearth.store.messages.inspection import Inspection
from hearth.store.messages.pages import Meta
from hearth.store.messages.salvage.deletions import Deletions
from hearth.store.metadata.queries.notifications import _ClientSettings
from hearth.store.repair.report import RepairReport
from hearth.store.search.download import Download
from hearth.store.search.tables import IndexChange
from hearth.store.transfer.file_state import FileTransfer
from hearth.store.transfer.files import FileCopyState
from hearth.store.transfer.state import TransferPlan
from hearth.store.upgrades.cluster import SnapshotHolder
from hearth.store.upgrades.executable import PreviousVersion
from hearth.store.upgrades.rollback import RollbackPlan
from hearth.util.kept_sockets import Endpoint
from hearth.util.network_status import NetworkStatus

FORMATS: dict[str, object] = {
    "acme_authorization": _Authorization,
    "acme_directory": _Directory,
    "acme_failure": RenewalFailure,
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
    "api_permission_rule": PermissionRule,
    "api_pong": _Pong,
    "api_presence": PresenceObject,
    "api_read_state": ReadStateObject,
    "api_relationship_type": RelationshipType,
    "api_resolved": ResolvedData,
    "backup_local_test": LocalTestResult,
    "backup_manifest": BackupManifest,
    "backup_owner": RepositoryClaim,
    "backup_request": BackupRequest,
    "backup_state": SchedulerState,
    "data_location": LocationRecord,
    "damage_deletions": Deletions,
    "damage_gaps": LogGaps,
    "damage_inspection": Inspection,
    "damage_report": RepairReport,
    "cassandra_progress": Filling,
    "cassandra_replica_position": ReplicaPosition,
    "cassandra_batch": StoredBatch,
    "cassandra_outline": EventOutline,
    "cassandra_tally": Tally,
    "cli_doctor": DoctorOutput,
    "cli_finding": Finding,
    "cli_request": AdminRequest,
    "cli_restore": RestoreResult,
    "bus_checkpoint": BusCheckpoint,
    "bus_entry": BusEntry,
    "cluster_identity": ServerIdentity,
    "cluster_process": ProcessIdentity,
    "cluster_replica_seed": ReplicaSeed,
    "resend_request": ResendRequest,
    "generation_request": GenerationRequest,
    "cluster_request": Request,
    "cluster_response": Response,
    "cluster_load": WorkerLoad,
    "cluster_packet": GossipPacket,
    "cluster_status": ClusterStatus,
    "cluster_tls_request": TlsSyncRequest,
    "cluster_view": ClusterView,
    "link_report": LinkReport,
    "node_record": NodeRecord,
    "cluster_leader_welcome": Welcome,
    "dce_head": DceHeader,
    "dce_message": DceMessage,
    "fcm_account": ServiceAccount,
    "fcm_error": _ErrorResponse,
    "fcm_token": _Token,
    "feed_history": FeedHistory,
    "gateway_capability": Capability,
    "gateway_identify": GatewayIdentify,
    "gateway_identify_fields": _IdentifyFields,
    "gateway_login": _LoginPayload,
    "gateway_opcode": _Opcode,
    "gateway_payload": GatewayPayload,
    "gateway_qos": _Qos,
    "gateway_read_marks": ReadMarks,
    "gateway_resume": GatewayResume,
    "gateway_sessions": SessionFile,
    "gif_rendition": Rendition,
    "image_banner": WidgetBanner,
    "image_feed": FeedDocument,
    "image_page": PageMetadata,
    "import_ban": ForeignBan,
    "import_files": _WithFiles,
    "import_manifest": GuildExportManifest,
    "import_member": ForeignMember,
    "import_message": ForeignMessage,
    "import_reader_end": _End,
    "import_reader_options": ReaderOptions,
    "import_state": ImportStatus,
    "import_characters": character_imports._Export,
    "import_character": character_imports._Entry,
    "import_survey": SourceSurvey,
    "import_upload": _Upload,
    "oidc_claims": IdTokenClaims,
    "oidc_discovery": OidcDiscovery,
    "oidc_refresh_state": RefreshState,
    "p2p_allow": AllowSignal,
    "p2p_candidates": CandidatesSignal,
    "p2p_description": DescriptionSignal,
    "p2p_flows": FlowsSignal,
    "counter_value": CounterValue,
    "import_source_reply": remote_source._Reply,
    "partial_replica_members": CommitMembers,
    "presence_batch": RelayBatch,
    "presence_message": PresenceMessage,
    "presence_deliveries": RelayNotice,
    "presence_record": PresenceRecord,
    "presence_requests": ProcessReport,
    "push_begin": PushSenderConfig,
    "push_request": PushRequest,
    "push_response": PushResponse,
    "restore_plan": RecoveryPlan,
    "restore_removal": Removal,
    "restore_request": RestoreRequest,
    "restore_response": RestoreResponse,
    "rpc_around": AroundRead,
    "rpc_barrier": TransferBarrier,
    "rpc_count": CountRead,
    "rpc_extras": ExtrasRead,
    "rpc_fetch": FetchRead,
    "rpc_follow": RefollowRequest,
    "rpc_frame_type": FrameKind,
    "rpc_handover": _TransferPayload,
    "rpc_handover_count": _TransferSummary,
    "rpc_hello": LeaderInfo,
    "rpc_journal_row": JournalRow,
    "rpc_newest": NewestRead,
    "rpc_newest_page": NewestPage,
    "rpc_logged": LoggedBatch,
    "rpc_marked": MarksRead,
    "rpc_message_extras": MessageMarks,
    "rpc_page": PageRead,
    "rpc_request": RpcRequest,
    "rpc_response": _RpcResponse,
    "rpc_snapshot": Snapshot,
    "rpc_tally": MarkCount,
    "search_aggregate": IndexedAggregate,
    "search_change": IndexChange,
    "log_meta_page": Meta,
    "search_download": Download,
    "search_download_bucket": BucketLocation,
    "bucket_owner": StampedClaim,
    "search_document": SearchDocument,
    "search_embed": _Embed,
    "search_progress": IndexProgress,
    "search_snapshot": ShardSnapshot,
    "session_broker_note": BrokerNote,
    "session_caller": callers.KnownCaller,
    "session_caller_request": mailbox.CallerRequest,
    "session_claimed": mailbox.Claimed,
    "session_location": SessionLocation,
    "session_record": SessionRecord,
    "session_reply": mailbox.Reply,
    "session_request": mailbox.Request,
    "session_state": SessionState,
    "setup_request": SetupRequest,
    "setup_state": SetupState,
    "sfu_event": ControlEvent,
    "sfu_request": ControlRequest,
    "slack_channel": SlackChannel,
    "slack_message": SlackExportMessage,
    "slack_user": SlackUser,
    "stored_automod_action": PendingAction,
    "stored_decision": Decision,
    "stored_email": OutgoingEmail,
    "stored_gifs": GifLibrary,
    "stored_journal_entry_type": EntryKind,
    "stored_locale": _LocaleSetting,
    "stored_login": LoginFacts,
    "stored_preferences": NotificationPreferences,
    "stored_shared_preferences": _ClientSettings,
    "network_status": NetworkStatus,
    "supervisor_state": SupervisorHandover,
    "kept_socket": Endpoint,
    "ticket_gif_proxy": ProxyTarget,
    "ticket_sso_identity": SsoSignupTicket,
    "ticket_sso_state": SsoFlowTicket,
    "transfer_comparison": ScrubState,
    "transfer_files": FileTransfer,
    "transfer_plan": TransferPlan,
    "transfer_state": FileCopyState,
    "upgrade_holder": SnapshotHolder,
    "upgrade_previous": PreviousVersion,
    "upgrade_rollback": RollbackPlan,
    "voice_caller": VoiceClientInfo,
    "voice_heartbeat": _HeartbeatData,
    "voice_identify": VoiceIdentify,
    "voice_payload": VoicePayload,
    "voice_resume": VoiceResume,
    "voice_select_protocol": SelectProtocol,
    "voice_speaking": Speaking,
    "voice_video": VideoUpdate,
    "webfinger": _WebFinger,
}

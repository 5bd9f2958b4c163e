"""Says which of the server's constants are size thresholds, and what tests lower them to.

A pattern is a glob for a dotted name without "hearth.". The longest matching pattern wins. A
constant with a conventional name, such as `BATCH_SIZE`, needs no line of its own.
"""

FEW = 1
"""The size of a batch or a cache. The second item is in the next batch, or evicts the first."""
NONE = 0
"""The size up to which a shortcut applies, so that nothing takes it."""
FEW_BYTES = 512

LOWERED = {
    # Batches, pages and the work of one event loop step
    "*BATCH*": FEW,
    "*PAGE_SIZE": FEW,
    "*PAGE_ROWS": FEW,
    "*CHUNK_SIZE": FEW,
    "*S_PER_STEP": FEW,
    "*S_PER_YIELD": FEW,
    "*S_PER_REQUEST": FEW,
    "*BATCH_BYTES": FEW_BYTES,
    "*CHUNK_BYTES": FEW_BYTES,
    "*.MAX_LAZY_BYTES": FEW_BYTES,
    "*.SEARCH_BATCH_SIZE": 4,  # AutoMod uses a quarter of it.
    "*.email_digests.PAGE_SIZE": 3,  # It must hold the mentions of one message.
    "*.CHUNK_ENTRIES": FEW,
    "*._ENTRIES_PER_ROW": FEW,
    "*.MAX_SCANNED_ENTRIES": FEW,
    "*.MAX_EXPIRIES": FEW,
    "*.MAX_RESENT": FEW,
    "*.MAX_AWAITED_PEOPLE": FEW,
    "*.MAX_LOST_SESSIONS": FEW,
    "*.MAX_IN_VALUES": FEW,
    "*.MAX_PAGE_IN_VALUES": FEW,
    "*.MAX_READ_ROWS": FEW,
    "*.MEMBERS_PER_CHUNK": FEW,
    "*.REMOVALS_PER_POST": FEW,
    "*.STATES_PER_RECORD": FEW,
    "*.READS_PER_TASK": FEW,
    "*.MAX_QUEUED_BYTES": FEW_BYTES,
    "*.MAX_GROUP_WRITES": 2,  # A group of one shares nothing.
    "*.FRAME_ITEMS": FEW,
    "*.SLICE_SIZE": FEW,
    "*.KEYS_PER_LINE": FEW,
    "*._ROWS_PER_TRANSACTION": FEW,
    "*._CHECKPOINT_ROWS": FEW,
    "*._FETCH_SIZE": FEW,
    "*._PIPELINE_SIZE": FEW,
    "*._SCAN_COUNT": FEW,
    "*.SORT_WINDOW_SIZE": FEW,
    "store.imports.hearth_export.PAGE_BYTES": FEW_BYTES,
    "store.search.shards.PART_BYTES": 4096,
    "store.sql.wal._BATCH_BYTES": 8192,  # It must hold a frame.
    "*.MAX_READ_BLOCKS": FEW,
    "*.STRIP_ROWS": FEW,
    "*.MAX_READ_AHEAD": FEW,
    "*.MAX_DELAYED_EVENTS": FEW,
    "*._DESCRIPTORS_PER_SCAN": FEW,
    "*.PROGRESS_ROWS": FEW,
    # Scans that stop early
    "*.POST_SCAN_SIZE": FEW,
    "*.LOOKAHEAD": FEW,
    "*.MESSAGE_SCAN_LIMIT": FEW,
    "*.LATER_UPDATES_LIMIT": FEW,
    "*.SCANNED_ACCOUNTS": FEW,
    "*.FOLDED_ROWS": FEW,
    "*.RETAINED_JOURNAL_ROWS": FEW,
    "actions.imports.bridge.history.MAX_ENTRIES": FEW,
    "actions.messages.dice._SEARCHED_MESSAGES": 5,  # Its test has messages after the last roll.
    # Caches
    "*CACHED*": FEW,
    "*CACHE_SIZE": FEW,
    "*CACHE_ENTRIES": FEW,
    "*CACHE_BYTES": FEW_BYTES,
    "runtime.caches.*.MAX_ENTRIES": FEW,
    "runtime.caches.users.MAX_RECENT_CHANGES": FEW,
    "store.messages.journal_cache.MAX_ENTRIES": FEW,
    "store.search.shards.MAX_OPEN_FILES": FEW,
    "actions.notifications.audiences.MAX_CHANGES": FEW,
    "*.MAX_INTERNED_DECISIONS": FEW,
    "*.MAX_RESERVED_IDS": FEW,
    "*.MAX_CHANNEL_LOOKUPS": FEW,
    "*.MAX_POSITIONS": FEW,
    "*.MAX_PREPARED": FEW,
    "*.MAX_PRELOADS": FEW,
    "*.MAX_RECENT_NONCES": FEW,
    "*.MAX_TRACKED_CHANNELS": FEW,
    "*.MAX_TRACKED_DEVICES": FEW,
    "*.MAX_TRACKED_SERVICES": FEW,
    "*.MAX_BUCKETS": FEW,
    "*.MAX_RATE_LIMITERS": FEW,
    "*.MIN_SWEEP_SIZE": FEW,
    "*._MIN_PRUNE_SIZE": FEW,
    "*._PRUNE_AFTER": FEW,
    # Shortcuts for what is small
    "*INLINE*": NONE,
    "*LARGE_*": NONE,
    "*.BATCH_THRESHOLD": NONE,
    "*.PREPARE_THRESHOLD": NONE,
    "*.MAX_SMALL_BATCH": FEW,
    "*.MAX_EAGER_SAVE_USERS": NONE,
    "*.MAX_CHANNEL_TAGS": NONE,
    "*.PROBE_AGGREGATE_TAGS": NONE,
    "*.MAX_SCANNED_TOPICS": NONE,
    "*.MAX_INCREMENTAL_OPS": NONE,
    "*.MAX_FULL_LISTING": NONE,
    "*.MIN_SNAPSHOT_DOCUMENTS": NONE,
    "*.SUBPROCESS_THRESHOLD_BYTES": NONE,
    "*.BUSY_BULK_SIZE": FEW,
    "*.MAX_FINAL_KEYS": FEW,
    "*.MAX_MENTION_POSTS": FEW,
    "*._MAX_PRUNED_MEMBERS": NONE,
    "core.guilds.member_table._SEARCH_COST": NONE,
    # Large and huge guilds
    "*.LARGE_GUILD_THRESHOLD": FEW,
    "*.MAX_MEMBERS_WITH_OFFLINE": FEW,
    "*.MAX_REPLICATED_*": NONE,
    "*.MAX_SHARED_MEMBERS": NONE,
    "*.MAX_IDLE_MEMBERS": NONE,
    "server.workers.standby.MIN_MEMBERS": NONE,
}

OTHER_NUMBERS = {
    "It is no size, but a duration, a code, a rate or a dimension.": """
        *_S *_MS *_HOURS *_DAYS *_MINUTES *_PER_DAY *_PER_MINUTE *_RATE *_BITS *_SHIFT *_SIDE
        *_PX *_HEIGHT *_DEPTH *_QUALITY *PORT *.EXIT_* *.SPAM_THRESHOLD *.MAX_RATIO
        *.FULL_VOLUME *._PEAK *_NITS *._THREAD_STARTER *.AVATAR_SIZE *.LOOP_STEPS_PER_REQUEST
        *.OCCURRENCE_STEPS store.images.*_PIXELS
        net.gateway.protocol.* net.gateway.websocket.frames.* store.messages.tombstones.[A-Z]*
        net.cluster.channel_heads.SHARDS
    """,
    "It is the size of one text, file or buffer.": """
        *_LENGTH *_BYTES *_KIB *_CHARS *_CHARACTERS *CACHED_*_LENGTH *_DIGITS *.MAX_CODE_POINTS
        *._MAX_GRAPHEME core.validation.* core.messages.files.*.MAX_* *._MAX_MEMBERS
        *._LEDGER_BATCH_BYTES
    """,
    "It limits concurrency or retries. What has to wait takes the same path later.": """
        *CONCURREN* *_RETRIES *_ATTEMPTS *_ROUNDS *.MAX_IN_FLIGHT *.MAX_ERRORS *.BACKLOG
        *.MAX_HANDSHAKES *.MAX_LOOKUPS *.MAX_PROXIED_LOOKUPS *.MAX_RESTARTS
        *.MAX_READERS *.MAX_SILENT_CHECKS *._MAX_IDLE_READS
        *._CANCEL_STEPS *.MAX_INDEX_BACKLOG *.SWEEP_HEARTBEATS *.MAX_RETRANSMITTED
    """,
    "It is part of a protocol, a stored format or a program other than the server.": """
        sfu.* net.voice.* net.outbound.discord.estimates.* net.outbound.discord.source.* commands.*
        net.outbound.gif_providers.PAGE_SIZE core.imports.forms.MAX_CHUNK_BYTES *.MIN_FULL_PAGE
        actions.threads.members.DEFAULT_PAGE_SIZE *.SITEMAP_ENTRIES *.PARTITIONS *.AUTHOR_SHARDS
        *.MAX_BLOCK_IDS *._TAIL_ENTRIES util.shared_* *.SPOILER_CHANNEL *.PLAYLIST_FEED_LENGTH
    """,
    "It is a limit that users know, and sweeps/limits.py or the feature's tests reach it.": """
        *.MAX_CALENDAR_DATES *.MAX_ROSTER_CONTAINERS *.LASTING_KEYRINGS
        *.MAX_OPEN_EVENTS *.MAX_EXCEPTIONS *.MAX_FORMER_NAMES *.MAX_ACTIVE_PER_GUILD *.MAX_TOKENS
        *.MAX_JOINS_BY_ROLE *.MAX_REQUESTED_MEMBERS *.MAX_FILE_TYPES *.MAX_RECENT *.MAX_CHANNEL_PINS
        *.MAX_MENTIONED_USERS *.MAX_MESSAGE_REACTIONS *.MAX_CONNECTIONS *.MAX_HOURLY_*
        *.FREE_GUESSES *DEVICES *.MAX_FEEDS_PER_GUILD *.MAX_PHRASES core.moderation.automod.*.MAX_*
        net.gateway.member_lists.*.MAX_LISTS net.gateway.member_lists.subscriptions.*
        actions.moderation.undo.*.MAX_ACTIONS *.LAUNCH_JOIN_LIMIT *.feeds.content.MIN_IMAGE_PIXELS
        *.MAX_GUILD_OVERWRITES core.messages.moves.* *.MAX_PAGE_VERSIONS *.MAX_POLL_AUDIENCE
    """,
    "It cuts off a list or a count, and the code does nothing else with the rest.": """
        *.PREVIOUS_MIGRATION_COUNT *.MIN_ROLLBACK_FORMAT
        *.MAX_LISTED* *.MAX_COUNT* *.MAX_NAME* *SAMPLE_* *.MAX_SUBJECTS *.MAX_STAGES *.MAX_PINGS
        *.MAX_WIDGET_MEMBERS *.MAX_THREAD_LOOKUPS *.MAX_EMBEDDED_FILES *.MAX_GAPS *.MAX_FINDINGS
        *.MAX_ROOMS *.MAX_POSTS *.MAX_LOG_ENTRIES *MAX_FIELDS *.MAX_BLOCKS *.MAX_EXPRESSIONS
        *.MAX_COPIES *.MAX_RESULTS *.MAX_DECISIONS *.MAX_MISSED_MESSAGES *.MAX_OVERFLOW_IDS
        *.TITLES_PER_SEARCH *.USERS_PER_LOOKUP actions.messages.user_lookup.* *.TAIL_ROWS
        actions.moderation.member_records.MAX_ACTIONS actions.moderation.undo.manual.MAX_ENTRIES
        *.MAX_TRACKED_MESSAGES *.MAX_LINKED_FEEDS *._TERMS_PER_TITLE *.MAX_SCANNED_REPLIES
        *.MAX_EMPTY_ROWS *.MIN_SUSPICIOUS_ROWS *.MEMBERS_PER_SEARCH *.MAX_FEED_ENTRIES
        *.MAX_REMEMBERED_ENTRIES *.MAX_UNPROVEN_BURST *.github_markup.MAX_TABLE_CELLS
        *.MAX_TABLE_COLUMNS
    """,
    "It bounds a backlog. Beyond it, work is dropped or a session starts over.": """
        *.MAX_KEYS *.MAX_PENDING_* *.MAX_QUEUED *.MAX_UNWRITTEN *.MAX_REVOKED *.MAX_RELAYED_PINGS
        *.MAX_SENDERS *.MAX_SECRETS *._MAX_PRODUCERS net.gateway.session.MAX_EVENTS
        net.cluster.bus.*.MAX_ROWS *.MAX_MAPS *.MAX_HELD_ENTRIES *.MAX_SEGMENTS
        *.REPAIRED_GENERATIONS net.cluster.bus.digests.writer.MAX_ENTRIES
        runtime.abandoned_changes.MAX_CHANGES actions.imports.remote_source.MAX_OPEN_FILES
    """,
}

"""The limits that have no case in `limits.py`, each with the reason.

A key is a regular expression for "MODULE FUNCTION CONSTANT".
"""

UNTRIED = {
    r"moderation.undo.revert_(objects|moves) .*": "It repeats the limit of a creation for an undo.",
    r".* (MAX_ID|MAX_EVENT_TIME_MS|MAX_PRESERVED_POSITION)": "It is the range of a stored number.",
    r".* \w+_M?S": "It is a duration, not a count or size.",
    r"runtime.caches.* \w+|.* MAX_(CACHE\w+|CHANNEL_LOOKUPS|RESERVED_IDS|INTERNED_DECISIONS"
    r"|CHANGES|ENDED_RECORDS|BUCKETS)"
    r"|imports.bridge.inbound .* MAX_RECENT": "It is the size of a cache.",
    r".* (_?MAX_CONCURRENT_\w+|M\w\w_(\w*BATCH\w*|BULK_SIZE|INLINE_\w+|SCANNED_ENTRIES"
    r"|EAGER_SAVE_USERS|OPEN_FILES|INDEX_BACKLOG|IN_FLIGHT|REQUESTS_PER_\w+|UNWRITTEN|RESENT"
    r"|PENDING_\w+|OVERFLOW_IDS|AWAITED_PEOPLE))"
    r"|users.mentions \w+ MAX_PAGES": "It paces or batches work.",
    r".* _?MAX_(ATTEMPTS|RESTARTS|ERRORS|CONFLICTS|DRAIN_ROUNDS)": "It ends a retry loop.",
    r"users.auth.sso_removals .*": "No request reaches it. `test_sso_removals.py` does.",
    r".* MAX_RESTORATION_COUNT": "It rejects nothing. `test_notices.py` reaches it.",
    r"(moderation|messages).moves.*": "`test_move_rules.py` tries it, with its refusal.",
    r".* MAX_POLL_AUDIENCE": "It rejects nothing. `test_polls.py` reaches it.",
    r"users.characters \w+ MAX_(ASSET|ICON|CHARACTER_FILE)_BYTES": (
        "The decoder, the download or the image worker applies it. See `test_characters.py`."
    ),
    r"imports.convert_messages _build_character .*": "It shortens an imported name.",
    r"users.dm_keys .*": "`test_keys.py` tries it, with its refusal.",
    r"messages.e2ee.* MAX_\w*ROSTER\w*": "`e2ee/test_rosters.py` reaches it.",
    r".* MAX_OPAQUE_ATTACHMENTS": "`e2ee/test_files.py` tries it, with its refusal.",
    r"threads.contact .*": "`test_contact.py` tries it, with its refusal.",
    r".* MAX_GUEST_PAGES": "It ends the reading of more pages, and rejects nothing.",
    r"users.guests.knocks .*": "`test_knocks.py` tries it, with its refusal.",
    r"voice.voice_rooms .*": "`test_voice_rooms.py` tries it, with its refusal.",
    r".* MAX_CALENDAR_DATES": "It shortens a list. `test_calendars.py` reaches it.",
    r"community.greetings .* MAX_NAMED_MEMBERS": "It shortens a list, and rejects nothing.",
    r"notifications.push.* MAX_(EDITS|TRACKED_MESSAGES)": "It limits the updates of a push.",
    r"operator.sso_checks .*": "It paces a job, or shortens its alert.",
    r".* MAX_(PROBLEMS|DETAILS|FINDINGS|ROOMS|STAGES|SAMPLE_MEMBERS|WIDGET_MEMBERS|LISTED_RESETS"
    r"|DECISIONS|(MENTION_)?POSTS|(MISSED|COUNTED)_MESSAGES"
    r"|LISTED_ITEMS|NAMED_RULES|COUNTED_ACTIONS|RESULTS|GAPS"
    r"|(TEXT|FIELD|SUMMARY|ALERT|TITLE|NAME)_LENGTH)|.* get_guild_person MAX_ACTIONS"
    r"|.* list_manual_changes MAX_ENTRIES": ("It shortens a summary for display."),
    r"runtime.overload .*": "It limits load, not input. The overload tests reach it.",
    r"community.archive.links .*": "No API request reaches it. The archive's own tests do.",
    r"imports.bridge.* (MAX_ACTIVITY_PAGES|MAX_ENTRIES|MIN_FULL_PAGE)": "It bounds a scan.",
    r"imports.bridge.drafts .* MAX_PINGS": "Discord's limit shortens a list, and rejects nothing.",
    r"imports.bridge.* MAX_THREAD_LOOKUPS": "It bounds queries, and rejects nothing.",
    r"imports.bridge.service .* MAX_ONE_WAY_CHANNELS": "It paces work, and rejects nothing.",
    r"imports.bridge.follower add_tags MAX_TAGS": "It truncates a copy, which no request runs.",
    r"messages.role_menus .*": "Saving the menu has checked that its reactions fit.",
    r"messages.pages.* MAX_(LISTED_PAGES|PAGE_\w+)": "It shortens a list, and rejects nothing.",
    r"community.archive.excerpts .*": "It shortens a list, and rejects nothing.",
    r"messages.consumers.post_summaries .* MAX_SCANNED_REPLIES": "It bounds a scan.",
    r"messages.indexing.file_text .*": "It limits what search covers, and rejects nothing.",
    r"imports.feeds .*": "It truncates an import, which no single request runs.",
    r"webhooks.feeds.downloads \w+ MAX_FEED_BYTES": "It cuts a download, and rejects nothing.",
    r".* MAX_CLOCK_RATE": "It is a speed, which the expiry clock's own tests check.",
    r".* (MAX_DEFERRED_ROWS|MIN_SNAPSHOT_DOCUMENTS)": "It only schedules indexing.",
    r".* MAX_NAME_INPUT_LENGTH": "It cuts input that is invalid at any such length.",
    r".* (_trigger_fields MAX_MENTIONS|get_bot_gateway MAX_CONCURRENCY)": "It is only a value.",
    r".* list_my_guilds MAX_CONCURRENCY": "It is the number of shards.",
    r"imports.(authors|convert\w+|link_rewriting) \w+ _?MAX_(REASON_LENGTH|ASSET_BYTES|STICKERS"
    r"|ATTACHMENTS|EMBEDDED_FILES|EMBEDS|COMPONENTS|FILE_TEXT_LENGTH"
    r"|ACTIVE_PER_GUILD)": "It truncates an import, which no single request runs.",
    r".* MAX_(HOURLY_PER_\w+|GUESSES|RESETS_PER_EMAIL|KNOWN_DEVICES)"
    r"|messages.previews.fetch \w+ MAX_((PAGE|VIDEO|IMAGE\w*)_BYTES|IMAGE_SIDE|REFRESHES)"
    r"|.* _provider_thumbnail MAX_URL_LENGTH"
    r"|.* (search_gifs MAX_PAGES|MAX_RESIZED_BYTES|ingest_referenced_uploads MAX_ATTACHMENTS)": (
        "It needs another service: mail, Discord, a website or a bucket."
    ),
}

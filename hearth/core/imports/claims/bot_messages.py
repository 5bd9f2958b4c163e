"""Direct messages sent by the import bot. They never include attacker-controlled text.

Usernames are safe to include, because they contain only letters, digits, dots and underscores.
"""

_CODE_TEMPLATES = {
    "en": "Your code: **{code}**\n"
    "The account `{account}` at <{server}> asks for your old messages. If this account is yours,"
    " enter the code there within 15 minutes.\n"
    "**Never pass the code on**, not even to a moderator. With it, that account can edit and"
    " delete your old messages. If you did not ask for a code, ignore this message.",
    "de": "Dein Code: **{code}**\n"
    "Das Konto `{account}` auf <{server}> möchte deine alten Nachrichten übernehmen. Wenn es dein"
    " Konto ist, gib den Code dort innerhalb von 15 Minuten ein.\n"
    "**Gib den Code niemals weiter**, auch nicht an Moderatoren. Mit ihm kann dieses Konto deine"
    " alten Nachrichten bearbeiten und löschen. Wenn du keinen Code angefordert hast, ignoriere"
    " diese Nachricht.",
}

_LINK_TEMPLATES = {
    "en": "Your community has a new home. This personal link takes you there, with your old"
    " messages. It works for a day:\n<{url}>\n"
    "**Never pass the link on.** With it, anybody can edit and delete your old messages."
    " If you did not ask for a link, ignore this message.",
    "de": "Deine Community ist umgezogen. Dieser persönliche Link bringt dich mit deinen alten"
    " Nachrichten dorthin. Er gilt einen Tag lang:\n<{url}>\n"
    "**Gib den Link niemals weiter.** Mit ihm können andere deine alten Nachrichten bearbeiten und"
    " löschen. Wenn du keinen Link angefordert hast, ignoriere diese Nachricht.",
}


def format_code_message(locale: str, server: str, account: str, code: str) -> str:
    """Return the message with a code, in the guild's language."""
    return _CODE_TEMPLATES.get(locale[:2], _CODE_TEMPLATES["en"]).format(
        server=server, account=account, code=code
    )


def format_link_message(locale: str, url: str) -> str:
    """Return the message with a personal link, in the guild's language."""
    return _LINK_TEMPLATES.get(locale[:2], _LINK_TEMPLATES["en"]).format(url=url)

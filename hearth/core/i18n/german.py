"""German strings for server-generated emails, notifications and pages."""

from typing import Final

from hearth.core.i18n.texts import (
    AccountEmailTexts,
    DigestEmailTexts,
    NotificationTexts,
    Translations,
    UnsubscribeTexts,
)

GERMAN: Final = Translations(
    language="de",
    date="%d.%m.%Y, %H:%M UTC",
    reset=AccountEmailTexts(
        subject="Neues Passwort festlegen",
        text=("Du kannst ein neues Passwort für dein Konto {user} auf {server} festlegen.",),
        button="Neues Passwort festlegen",
        after="Der Link funktioniert einmal und gilt eine Stunde. Wenn du ihn nicht angefordert"
        " hast, ignoriere diese E-Mail: Dein Passwort bleibt, wie es ist.",
    ),
    confirm=AccountEmailTexts(
        subject="Bestätige deine E-Mail-Adresse",
        text=("Das Konto {user} auf {server} möchte diese Adresse verwenden.",),
        button="Adresse bestätigen",
        after="Der Link gilt einen Tag. Wenn das nicht dein Konto ist, ignoriere diese E-Mail.",
    ),
    address_changed=AccountEmailTexts(
        subject="Deine E-Mail-Adresse wurde geändert",
        text=(
            "Die E-Mail-Adresse deines Kontos {user} auf {server} wurde geändert. An diese Adresse"
            " kommen keine E-Mails zu dem Konto mehr.",
            "Wenn du das nicht warst, kennt jemand dein Passwort. Melde dich an, ändere das"
            " Passwort und trage deine Adresse wieder ein. Wenn du dich nicht anmelden kannst,"
            " frag die Person, die den Server betreibt.",
        ),
        button="Einstellungen öffnen",
    ),
    password_changed=AccountEmailTexts(
        subject="Dein Passwort wurde geändert",
        text=(
            "Das Passwort deines Kontos {user} auf {server} wurde geändert. Deine anderen Geräte"
            " wurden abgemeldet.",
            "Wenn du das nicht warst, lege jetzt ein neues Passwort fest.",
        ),
        button="Neues Passwort festlegen",
    ),
    way_added=AccountEmailTexts(
        subject="Dein Konto hat eine neue Anmeldemethode",
        text=(
            "Deinem Konto {user} auf {server} wurde ein Passkey oder ein Konto bei einem anderen"
            " Dienst hinzugefügt.",
            "Wenn du das nicht warst, entferne den Eintrag jetzt und ändere dein Passwort. Ein"
            " neues Passwort allein entfernt ihn nicht.",
        ),
        button="Konto prüfen",
    ),
    operator_reset=AccountEmailTexts(
        subject="Für dein Konto wurde ein Passwort-Link erstellt",
        text=(
            "{facts} betreibt {server} und hat einen Link erstellt, der für dein Konto {user} ein"
            " neues Passwort festlegt. Der Link funktioniert einmal und gilt einen Tag.",
            "Wenn du nicht darum gebeten hast, wende dich an die Leute, die den Server betreiben."
            " Mit dem Link kann man sich als du anmelden.",
        ),
        button="Konto prüfen",
    ),
    login=AccountEmailTexts(
        subject="Neue Anmeldung bei deinem Konto",
        text=(
            "Jemand hat sich bei deinem Konto {user} auf {server} angemeldet.",
            "{facts}",
            "Wenn du das warst, musst du nichts tun. Wenn nicht, melde dieses Gerät ab und ändere"
            " dein Passwort.",
        ),
        button="Deine Geräte ansehen",
    ),
    alert=AccountEmailTexts(
        subject="{server} braucht deine Aufmerksamkeit",
        text=("Dein Server {server} meldet (auf Englisch):",),
        button="Chat öffnen",
        after="Du bekommst diese E-Mail, weil du diesen Server betreibst. Solange das Problem"
        " besteht, kommt sie jede Woche.",
    ),
    device="{client} auf {system}",
    unknown_device="Ein unbekanntes Gerät",
    login_facts="{device}, {date}",
    login_facts_address="{device}, von der Adresse {address}, {date}",
    digest=DigestEmailTexts(
        subject="{missed} auf {server}",
        intro="Du hast auf {server} {missed} verpasst.",
        mentions=("{count} Erwähnung", "{count} Erwähnungen"),
        direct=("{count} Direktnachricht", "{count} Direktnachrichten"),
        both="{mentions} und {direct}",
        heading="Direktnachrichten von {name}",
        more="Und {count} weitere.",
        open="{server} öffnen",
        why="Du bekommst diese E-Mail, weil du diese Nachrichten auf keinem Gerät gelesen hast.",
        often="Häufigkeit wählen",
        stop="Diese E-Mails abbestellen",
    ),
    unsubscribe=UnsubscribeTexts(
        ask="Diese E-Mails abbestellen?",
        ask_text="Du bekommst dann keine E-Mails über verpasste Erwähnungen und Direktnachrichten"
        " mehr. E-Mails zu deinem Konto kommen weiterhin.",
        stop="Diese E-Mails abbestellen",
        done="Du bekommst diese E-Mails nicht mehr",
        done_text="In den Einstellungen unter „Benachrichtigungen“ kannst du sie wieder"
        " einschalten.",
        invalid="Dieser Link ist ungültig",
        invalid_text="Um diese E-Mails abzubestellen, öffne die Einstellungen und wähle"
        " „Benachrichtigungen“.",
    ),
    privacy="Datenschutz",
    terms="Nutzungsbedingungen",
    legal_notice="Impressum",
    invite_title="Tritt {guild} bei",
    invite_description="Eine Einladung in eine Community auf {server}.",
    retention_alert=(
        "Ein Administrator hat eine Aufbewahrungsregel verschärft. Ab {time} löscht sie Inhalte"
        " endgültig (Nachrichten: {messages}, Dateien: {files}, Protokolleinträge: {entries})."
        " Du kannst die Änderung in den Community-Einstellungen rückgängig machen."
    ),
    raid_alert=(
        "**Möglicher Raid:** {count} Konten sind in kurzer Zeit beigetreten. Sie und alle weiteren "
        "Neuen können nur lesen, bis ihr unter Community-Einstellungen → Raids entscheidet."
    ),
    notifications=NotificationTexts(
        hidden={
            "message": "Neue Nachrichten",
            "mention": "Neue Erwähnung",
            "dm": "Neue Direktnachricht",
            "call": "Eingehender Anruf",
            "missed_call": "Verpasster Anruf",
            "reminder": "Erinnerung",
            "read": "Auf einem anderen Gerät gelesen",
        },
        messages=("{count} Nachricht", "{count} Nachrichten"),
        and_more="{text} und {count} weitere",
        burst=(
            "{messages} Nachrichten in {count} Community",
            "{messages} Nachrichten in {count} Communitys",
        ),
        burst_body="{name} in {place}: {text}",
        call="{name} ruft an",
        missed_call="Verpasster Anruf von {name}",
        unknown="unbekannt",
        day="%d.%m.%Y",
        time="%H:%M %Z",
        spoiler="(Spoiler)",
        age_restricted="Nachricht in einem Kanal mit Altersbeschränkung",
        voice_message="Sprachnachricht",
        sticker="Sticker: {name}",
        images=("Bild", "{count} Bilder"),
        video="Video",
        file="Datei: {name}",
        event_soon=(
            "Das Event beginnt in {count} Minute.",
            "Das Event beginnt in {count} Minuten.",
        ),
        event_started="Das Event hat begonnen.",
        widget_online="{count} online",
        widget_join="Community beitreten",
        reminder="Erinnerung: Nachricht von {name}",
        reminder_lost="Eine Nachricht, die du gespeichert hast, wurde gelöscht, oder du kannst sie"
        " nicht mehr lesen.",
        not_sent="Eine geplante Nachricht wurde nicht gesendet",
        not_sent_text="Öffne die App, um sie zu ändern oder noch einmal zu senden.",
        test="Benachrichtigungen funktionieren",
        test_text="Dieses Gerät bekommt Benachrichtigungen von diesem Server.",
        bot_encryption="Automatischer Hinweis dieses Servers: Dieser Bot ist in {channel} nicht zu "
        "hören, weil der Kanal Ende-zu-Ende-Verschlüsselung (DAVE) verlangt.",
        bot_encryption_problems={
            "unsupported": "Er hat sich ohne DAVE verbunden. Aktualisiere seine Voice-Bibliothek "
            "und installiere ihr DAVE-Paket.",
            "malformed": "Er hat beim Schlüsselaustausch eine ungültige Nachricht gesendet. "
            "Aktualisiere seine Voice-Bibliothek.",
            "rejected": "Die anderen Teilnehmer haben seine Schlüssel abgelehnt. Aktualisiere "
            "seine Voice-Bibliothek.",
            "timeout": "Er hat den Schlüsselaustausch nicht rechtzeitig abgeschlossen. Prüfe seine "
            "Verbindung und aktualisiere seine Voice-Bibliothek.",
            "plaintext": "Er sendet trotz Schlüsselaustausch unverschlüsselten Ton. Installiere "
            "für discord.py oder Pycord `davey==0.1.7`. Aktualisiere sonst seine Voice-Bibliothek.",
        },
    ),
)

"""An account in which every kind of access is planted, and a probe for each."""

from unittest.mock import AsyncMock

from hearth.actions.bots import applications
from hearth.actions.notifications.unsubscribe import parse_unsubscribe_code, unsubscribe_url
from hearth.actions.users.auth.mfa_codes import take_code
from hearth.actions.users.auth.one_time_links import create_one_time_link
from hearth.actions.users.auth.tokens import require_enabled
from hearth.actions.users.email_queue import send_due_emails
from hearth.actions.webhooks.webhooks import create_webhook
from hearth.core.errors import ApiError
from hearth.core.operations import SYSTEM
from hearth.core.serialization import timestamp
from hearth.core.users.auth.access import Access
from hearth.core.users.auth.models import MfaCodeSubmission
from hearth.core.users.models import Credential
from hearth.core.webhooks.models import WebhookCreate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.oauth import authenticate_bearer
from tests.support.actions.accounts import (
    PASSWORD,
    add_passkey,
    call_with_token,
    enable_totp,
    log_in,
    passkey_login_body,
    register,
    totp_code,
)
from tests.support.actions.app import GUILD, TEXT
from tests.support.actions.attachments import put_upload
from tests.support.actions.console import ConsoleClient, run_admin
from tests.support.actions.oauth import (
    APP,
    add_bot,
    authorize_params,
    create_application,
    token_form,
)
from tests.support.contract.blobs import pieces
from tests.support.services.smtp import link_in

DAY_S = 86_400
NEW_PASSWORD = "another long password"
PROOF = {"password": PASSWORD}


async def succeeds(work):
    try:
        return await work is not False
    except ApiError:
        return False


async def confirm_address(app, box, token, address, password=PASSWORD):
    """Give an account a confirmed address. Return the code that the replaced one got, if any."""
    await call_with_token(app, token, "update_my_user", {"email": address, "password": password})
    await app.run_job(send_due_emails)
    code = link_in(await box.next("Confirm")).partition("#verify=")[2]
    await call_with_token(app, None, "verify_email", {"token": code})


async def take_back_code(app, box, subject="address was changed"):
    """Return the code in the next notice to a replaced address, or "" if it has none."""
    await app.run_job(send_due_emails)
    return link_in(await box.next(subject)).partition("#reset=")[2]


async def prove_with_passkey(app, token, device):
    asked = await call_with_token(app, token, "start_passkey_proof")
    return await call_with_token(app, token, "prove_with_passkey", device.get(asked))


class Planted:
    """Dan, an operator who owns a community. `probes` say whether each kind of access works."""

    FIRST_NAME = "daniel"
    """The username until `plant_lasting` changes it to "dan"."""

    def __init__(self, app, box, club, monkeypatch):
        self.app, self.box, self.club = app, box, club
        club.configure()
        monkeypatch.setattr(applications, "verify_endpoint", AsyncMock())
        self.probes = {}

    def call(self, token, name, body=None, **params):
        return call_with_token(self.app, token, name, body, **params)

    async def is_valid(self, token):
        return await self.app.entry.tokens.authenticate(token) is not None

    async def log_in(self):
        self.app.clock.seconds += 60
        body = {
            "ticket": (await log_in(self.app, self.FIRST_NAME))["ticket"],
            "code": totp_code(self.app),
        }
        return (await self.call(None, "login_with_totp", body))["token"]

    async def create(self):
        """Create the account with a second factor, and return two new sessions."""
        app = self.app
        first = await register(app, self.FIRST_NAME)
        self.id = (await app.entry.tokens.authenticate(first)).user_id
        await run_admin(app, "add_operator", user=self.FIRST_NAME)
        await run_admin(app, "add_operator", user="ann")
        await app.join(self.id)
        await run_admin(app, "transfer_guild", guild="Den", user=self.FIRST_NAME)
        await create_application(app)
        app.clock.seconds += 2 * DAY_S  # What the first day adds is the owner's.
        self.backup_codes = (await enable_totp(app, first))["backup_codes"]
        self.probes[Access.SECOND_FACTOR] = self._accepts_totp
        self.probes[Access.BACKUP_CODE] = self._accepts_backup_code
        return await self.log_in(), await self.log_in()

    async def _accepts(self, code):
        await require_enabled(self.app.leader, self.id, undelete=True)
        await dispatch(self.app.entry, take_code, SYSTEM, {"user_id": self.id}, code)

    async def _accepts_totp(self):
        self.app.clock.seconds += 30
        await self._accepts(MfaCodeSubmission(totp_code(self.app), recovery=False))

    async def _accepts_backup_code(self):
        await self._accepts(MfaCodeSubmission(self.backup_codes.pop()["code"], totp=False))

    async def _resets(self, code):
        await require_enabled(self.app.leader, self.id, undelete=True)
        return (await self.call(None, "check_reset_link", {"token": code}))["username"] is not None

    async def plant_lasting(self, token):
        """Plant what still works after a month."""
        app, probes, metadata = self.app, self.probes, self.app.leader.metadata

        async def use_password():
            (user,) = await metadata.users([self.id])
            await self.call(None, "login", {"login": user.username, "undelete": True, **PROOF})

        probes[Access.PASSWORD] = use_password
        made = await self.call(token, "regenerate_backup_codes", PROOF | {"regenerate": True})
        self.backup_codes = made["backup_codes"]

        device, _ = await add_passkey(app, token)

        async def use_passkey():
            body = await passkey_login_body(app, device)
            await self.call(None, "login_with_passkey", body | {"undelete": True})

        probes[Access.PASSKEY] = use_passkey

        await self.club.confirm(token, "link")

        async def use_identity():
            body = await self.club.callback("dan") | {"undelete": True}
            return "login" in await self.call(None, "login_with_sso", body)

        probes[Access.IDENTITY] = use_identity

        credential = await metadata.credential(self.id)
        proof = {"password": (await prove_with_passkey(app, token, device))["proof"]}
        await app.leader.write([Credential(user_id=self.id, password_hash="")])
        key = (await self.call(token, "create_recovery_key", proof))["recovery_key"]
        await app.leader.write([credential])
        probes[Access.RECOVERY_KEY] = lambda: self._resets(key)

        await confirm_address(app, self.box, token, "first@mail.test")
        await self._plant_bot(token)

        await self.call(token, "update_my_user", PROOF | {"username": "dan"})

        async def is_renamed():
            return (await metadata.users([self.id]))[0].username == "dan"

        probes[Access.USERNAME] = is_renamed

        path = (await self.call(token, "get_or_create_calendar_address"))["path"]
        calendar = {"calendar_token": path.split("/")[-2]}
        probes[Access.CALENDAR] = lambda: app.call("download_calendar", 0, **calendar)

        channel = {"channel_id": TEXT}
        invite = await self.call(token, "create_channel_invite", {"max_age": 0}, **channel)
        who = await app.entry.tokens.authenticate(token)
        app.principals[self.id] = who
        probes[Access.INVITE] = lambda: app.call("invite_resolve", 0, code=invite["code"])
        hook = await self.call(token, "create_webhook", {"name": "Hook"}, **channel)
        hook = {"webhook_id": int(hook["id"]), "webhook_token": hook["token"]}
        probes[Access.WEBHOOK] = lambda: app.call("execute_webhook", 0, {"content": "hi"}, **hook)
        others = await dispatch(
            app.entry, create_webhook, SYSTEM, channel, WebhookCreate(name="CI")
        )
        url = {"webhook_id": int(others.id)}
        url["webhook_token"] = (await self.call(token, "get_webhook", **url))["token"]
        probes[Access.WEBHOOK_URL] = lambda: app.call("get_webhook_by_token", 0, **url)

        query = authorize_params("identify", response_type="code")
        answer = await app.call("answer_oauth2_request", self.id, {"authorize": True}, query=query)
        code = answer["location"].partition("code=")[2]
        tokens = await app.call(
            "create_oauth2_token", 0, token_form("authorization_code", code=code)
        )

        async def refresh():
            form = token_form("refresh_token", refresh_token=tokens["refresh_token"])
            tokens.update(await app.call("create_oauth2_token", 0, form))
            return await authenticate_bearer(app.entry, tokens["access_token"]) is not None

        probes[Access.AUTHORIZATION] = refresh
        await add_bot(app, self.id, 0)

        async def has_bot():
            return APP in (await app.leader.load_aggregate(GUILD)).snapshot.members

        probes[Access.INSTALLED_BOT] = has_bot

    async def _plant_bot(self, token):
        app, probes = self.app, self.probes
        id = int((await self.call(token, "create_application", {"name": "helper"}))["id"])
        bot = await self.call(token, "reset_application_token", PROOF, application_id=id)
        probes[Access.BOT_TOKEN] = lambda: self.is_valid(bot["token"])
        made = await self.call(token, "reset_application_secret", PROOF, application_id=id)
        form = {"client_id": str(id), "client_secret": made["secret"]}
        form["grant_type"] = "client_credentials"
        probes[Access.CLIENT_SECRET] = lambda: app.call("create_oauth2_token", 0, form)
        endpoint = {"interactions_endpoint_url": "https://bot.example/"}
        await self.call(token, "update_application", endpoint, application_id=id)

        async def has_endpoint():
            application = await app.entry.applications.find(id)
            is_paused = await app.leader_of(id).sanctions.is_suspended(id)
            return bool(application and application.interactions_endpoint_url and not is_paused)

        probes[Access.INTERACTIONS_URL] = has_endpoint
        urls = {"redirect_uris": ["https://bot.example/back"]}
        urls["custom_install_url"] = "https://bot.example/add"
        await self.call(token, "update_application", urls, application_id=id)

        async def has_url():
            application = await app.entry.applications.find(id)
            return bool(application and application.user_urls)

        probes[Access.APPLICATION_URL] = has_url

    async def plant_fleeting(self, token, *, is_old):
        """Plant what expires soon."""
        app, probes, metadata = self.app, self.probes, self.app.leader.metadata

        # Replacing the address makes the next one recent, so an old account gets it aged in place.
        old = await metadata.get_email_address(self.id)
        await confirm_address(app, self.box, token, "second@mail.test")
        take_back = await take_back_code(app, self.box)
        probes[Access.FORMER_EMAIL] = lambda: self._resets(take_back)
        if is_old:
            await app.leader.write([old])

        async def gets_mail():
            await require_enabled(app.leader, self.id, undelete=True)
            return await metadata.get_email_address(self.id) is not None

        probes[Access.EMAIL] = gets_mail
        for access, kind in (
            (Access.EMAILED_RESET_LINK, "forgot"),
            (Access.OPERATOR_RESET_LINK, "reset"),
        ):
            code = (await create_one_time_link(app.leader, kind, self.id)).partition("=")[2]
            probes[access] = lambda code=code: self._resets(code)

        console = await ConsoleClient.of(app, token)
        app.clock.seconds += 30
        await console.prove(code=totp_code(app))
        link = {
            "token": (await console.call("create_reset_link", user="bob"))["link"].split("=")[1]
        }

        async def resets_bob():
            return (await self.call(None, "check_reset_link", link))["username"] == "bob"

        probes[Access.CONSOLE_LINK] = resets_bob
        url = (await console.call("export_guild_for_download", guild="Den"))["download_url"]
        ticket = url.rpartition("/")[2]
        probes[Access.EXPORT_LINK] = lambda: self.call(None, "download_guild_export", ticket=ticket)

        async def use_proof():
            return await self.is_valid(token) and bool(await console.call("create_claim_link"))

        probes[Access.PROOF] = use_proof

        await self.call(token, "register_device", {"provider": "gcm", "token": "phone"})

        async def has_device():
            return bool(await metadata.list_devices(self.id))

        probes[Access.PUSH_SUBSCRIPTION] = has_device

        pairing = {"code": (await self.call(token, "create_voice_remote_code"))["code"]}
        remote = await self.call(None, "pair_voice_remote", pairing | {"name": "Deck"})
        probes[Access.VOICE_REMOTE] = lambda: self.call(None, "get_voice_remote_status", remote)

        claim = {"code": (await self.call(token, "create_login_code", PROOF))["code"]}
        claim["secret"] = "s" * 32
        probes[Access.LOGIN_CODE] = lambda: self.call(None, "check_login_code", claim)

        due = timestamp(app.leader.wall_ms() + DAY_S * 1000)
        draft = {"channel_id": str(TEXT), "content": "later", "scheduled_at": due}
        await self.call(token, "schedule_message", draft)

        async def is_scheduled():
            return any(row.error_code is None for row in await metadata.scheduled_messages(self.id))

        probes[Access.SCHEDULED_MESSAGE] = is_scheduled

        wish = {"files": [{"filename": "a.txt", "file_size": 1}] * 3}
        uploads = (await self.call(token, "create_attachments", wish, channel_id=TEXT))[
            "attachments"
        ]
        probes[Access.UPLOAD] = lambda: put_upload(
            app.entry, uploads.pop()["upload_filename"], pieces(b"a")
        )

        unsubscribe = unsubscribe_url(app.leader, self.id).rpartition("/")[2]

        async def is_signed():
            return parse_unsubscribe_code(app.entry, unsubscribe) == self.id

        probes[Access.SIGNED_URL] = is_signed

    async def working(self):
        """Return the kinds of access that work."""
        for leader in self.app.leaders:
            leader.settings.scale = 1000  # Failed attempts must not look like ended access.
        return {access for access, probe in self.probes.items() if await succeeds(probe())}

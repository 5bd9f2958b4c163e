"""Checks of the providers for single sign-on."""

import asyncio
import secrets

from hearth.actions.people.sso import redirect_uri
from hearth.commands.checkup import Finding
from hearth.config import Config
from hearth.core.ports.sign_in import ProviderFailed, Visit
from hearth.core.retry import Failure
from hearth.edge.clock import Clock
from hearth.net.outside.oidc import ALGORITHMS, Oidc, signing_keys
from hearth.net.outside.oidc_errors import classify, problem_in
from hearth.server.sso import providers_of
from hearth.server.stores import settings_of


def check_sso(config: Config) -> list[Finding]:
    """Return the findings about each provider in the settings; none if there is no provider."""
    providers = providers_of(config, Clock())
    origin = settings_of(config, b"").origin
    findings: list[Finding] = []
    if providers and config.http.public_url is None:
        text = f"public_url is not set, so providers send people back to {origin}."
        todo = "Set public_url in [http] to the address that people open."
        findings.append(Finding("sso", "warning", text, todo))
    for id, provider in providers.items():
        findings += asyncio.run(_check(id, provider, redirect_uri(origin, id)))
    return findings


async def _check(id: str, provider: Oidc, back: str) -> list[Finding]:
    subject, section = f"sso {id}", f"[sso.{id}]"
    random = secrets.token_urlsafe(48)
    visit = Visit(redirect_uri=back, state="", nonce="", verifier=random, began_s=0)
    try:
        found = await provider.discover()
        keys = signing_keys(await provider.keys())
        # Providers check the client before the code, so a made-up code tests the secret.
        status, answer = await provider.exchange(visit, random)
    except ProviderFailed as error:
        todo = f"Check issuer in {section}, and that this machine can reach the provider."
        return [Finding(subject, "trouble", str(error), todo)]
    findings = [Finding(subject, "ok", f"{provider.issuer} answers.")]
    algorithms = found.id_token_signing_alg_values_supported or ALGORITHMS
    if not keys or not {*algorithms} & {*ALGORITHMS}:
        text = "The provider has no key for RS256, ES256 or a related algorithm."
        findings.append(Finding(subject, "trouble", text, "Choose such a key for this client."))
    if "S256" not in (found.code_challenge_methods_supported or ()):
        text = "The provider does not say that it checks PKCE. Log-ins can work without it."
        todo = "Turn on PKCE with S256 for this client, if the provider has it."
        findings.append(Finding(subject, "warning", text, todo))
    problem = problem_in(status, answer)
    todo = f"Compare client_id and client_secret in {section} with the provider's."
    if classify(status, answer) is Failure.OPERATOR:
        text = f"The provider refuses this client. It answers: {problem}."
        findings.append(Finding(subject, "trouble", text, todo))
    elif problem != "invalid_grant":
        text = f"The client could not be tested. The provider answers: {problem}."
        findings.append(Finding(subject, "warning", text, todo))
    text = f"The provider must allow this redirect address: {back}"
    return [*findings, Finding(subject, "ok", text)]

"""The translation catalogs are valid, cover the code, and survive Weblate's parser."""

import json
import re

import pytest
from translate.storage.jsonl10n import GoI18NV2JsonFile

from hearth.core.i18n.plurals import LANGUAGES
from tests.translations.components import CLIENT, SERVER, TRANSLATED, Component
from tests.translations.sources import client_texts, find_additions, run_node, server_texts

each_component = pytest.mark.parametrize("component", [CLIENT, SERVER], ids=["client", "server"])


@each_component
def test_translators_have_every_text_and_refusal(component: Component) -> None:
    source = component.read("en")
    current = client_texts(source) if component is CLIENT else server_texts()
    assert find_additions(source, current) == [], "run `make tables`"
    assert {path.stem for path in component.path("en").parent.iterdir()} == set(LANGUAGES)


@each_component
@pytest.mark.parametrize("language", TRANSLATED)
def test_placeholders_and_plural_forms(component: Component, language: str) -> None:
    assert [key for key, state in component.review(language).items() if state == "invalid"] == []


@each_component
@pytest.mark.parametrize("language", LANGUAGES)
def test_weblate_saves_a_catalog_without_loss(component: Component, language: str) -> None:
    store, catalog = GoI18NV2JsonFile(), component.read(language)
    store.settargetlanguage(language)
    store.parse(component.path(language).read_bytes())
    plurals = {unit.getid() for unit in store.units if hasattr(unit.target, "strings")}
    assert plurals == {key for key, entry in catalog.items() if isinstance(entry, dict)}
    assert list(json.loads(bytes(store)).items()) == list(catalog.items())


@each_component
def test_counted_texts_have_plural_forms(component: Component) -> None:
    counted = re.compile(r"\{(count|total|most|least)\} (new )?([a-z]{3,}s|people)\b(?<!kbps)")
    texts = [text for text in component.read("en").values() if isinstance(text, str)]
    assert [text for text in texts if counted.search(text)] == []


def test_translated_dates_are_numeric() -> None:
    """`strftime` knows only the English names of months and days."""
    assert [tag for tag in TRANSLATED if re.search("%[aAbBcp]", str(SERVER.read(tag)))] == []


def test_plural_rules_match_cldr() -> None:
    counts = [*range(230), 1000, 10**6, 10**6 + 1, 2 * 10**6]
    rules = f"{list(LANGUAGES)}.map(tag => new Intl.PluralRules(tag))"
    expected = run_node("-p", f"JSON.stringify({rules}.map(r => {counts}.map(n => r.select(n))))")
    assert [[rule.select(n) for n in counts] for rule in LANGUAGES.values()] == expected

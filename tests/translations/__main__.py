"""Update the catalogs from the English texts. With a language, list what it lacks."""

import argparse
import json

from hearth.core.i18n.plurals import LANGUAGES
from tests.translations.components import CLIENT, SERVER
from tests.translations.sources import client_texts, server_texts

parser = argparse.ArgumentParser(prog="python -m tests.translations", description=__doc__)
parser.add_argument("language", nargs="?", choices=LANGUAGES)
language = parser.parse_args().language

for component, english in ((CLIENT, client_texts(CLIENT.read("en"))), (SERVER, server_texts())):
    component.update(english)
    if language:
        print(component.path(language))
        for key, state in component.review(language).items():
            print(f"  {state}: {key}: {json.dumps(english[key], ensure_ascii=False)}")

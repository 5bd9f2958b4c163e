"""Hearth's own word lists for the presets, in English and German.

The lists are short on purpose: they hold only words that are rarely harmless. Guilds add their own
words with a keyword rule. Entries have the form of keywords, with * as a wildcard.
"""

from collections.abc import Sequence

_PROFANITY = """
    *fuck* shit shits shitty shitting shithead* bullshit* asshole* arsehole* dumbass* jackass*
    bitch bitches bitching bastard bastards cunt cunts dickhead* douchebag* wanker* twat twats
    bollocks goddamn* stfu
    arschloch arschlöcher scheiße scheisse scheißdreck wichser fotze fotzen hurensohn hurensöhne
    drecksau mistkerl schlampe schlampen verpiss*
"""

_SEXUAL_CONTENT = """
    porn porno pornos pornhub pornography pornographic hentai blowjob* handjob* rimjob* cumshot*
    creampie* deepthroat* gangbang* bukkake dildo dildos milf milfs masturbat* cunnilingus fellatio
    jizz titties nudes camgirl* sexting
    pornografie pornographie ficken gefickt fickt titten wichsen masturbier* nacktbilder
"""

_SLURS = """
    nigger niggers nigga niggas faggot faggots kikes wetback* spics gooks raghead*
    towelhead* beaner beaners tranny trannies shemale* retarded
    neger kanake kanaken schwuchtel* judensau schlitzauge* kameltreiber untermensch* spast
"""

_AMBIGUOUS_SLURS = [
    f"{before} {word}"
    for context, words in (
        ("a you ur the that this stupid dumb dirty fucking", "retard kike paki gook spic"),
        ("you are the these those stupid dumb dirty fucking", "retards pakis"),
        ("du ein der dieser", "spasti"),
    )
    for before in context.split()
    for word in words.split()
    if (before, word) != ("a", "kike")  # Spanish: "to Kike"
]
"""Slurs that are everyday words or names elsewhere, as in French, Filipino, Spanish and Croatian.

They count only after a word that shows the language.
"""

PRESETS: dict[int, Sequence[str]] = {
    1: _PROFANITY.split(),
    2: _SEXUAL_CONTENT.split(),
    3: [*_SLURS.split(), *_AMBIGUOUS_SLURS],
}
"""The keywords of each preset."""

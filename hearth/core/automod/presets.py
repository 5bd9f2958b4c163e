"""Hearth's own word lists for the presets, in English and German.

The lists are short on purpose: they hold only words that are rarely harmless. Communities add their
own words with a keyword rule. Entries have the form of keywords, with * as a wildcard.
"""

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
    nigger niggers nigga niggas faggot faggots kike kikes wetback* spic spics gook gooks raghead*
    towelhead* paki pakis beaner beaners tranny trannies shemale* retard retards retarded
    neger kanake kanaken schwuchtel* judensau schlitzauge* kameltreiber untermensch* spast spasti
"""

PRESETS: dict[int, str] = {1: _PROFANITY, 2: _SEXUAL_CONTENT, 3: _SLURS}
"""The keywords of each preset, separated by white space."""

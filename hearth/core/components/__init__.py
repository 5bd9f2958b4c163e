"""Buttons, selects, layouts and modals (Discord reference, "Components").

`forms` has the requests, `rules` their limits, and `stored` the form that is stored and shown.
`messages` puts components into a message. `uses` checks clicks, selections and submitted modals.
"""

"""The moderators' desk: members, automod, raids, reports, and taking actions back."""

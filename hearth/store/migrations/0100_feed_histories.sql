-- From now on, `feeds.seen` has a format that earlier versions cannot read.

-- Earlier versions let a private feed's posts repeat these words, and any path on these hosts.
-- The feeds that exist go on doing so, or they would lose links.
ALTER TABLE feeds ADD COLUMN public_parts TEXT NOT NULL DEFAULT '';
UPDATE feeds SET public_parts =
    'feed feeds rss rss2 atom json xml rdf php html index default all latest blog blogs news post '
    || 'posts article articles podcast podcasts episode episodes video videos forum forums comments '
    || 'category tag tags issues releases changelog devlog updates events '
    || 'bsky.app codeberg.org feedburner.com feeds.feedburner.com gitlab.com medium.com'
WHERE is_public = 0;

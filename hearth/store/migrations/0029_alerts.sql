-- Problems that operators must know of. raised_at_ms is empty once the problem is solved. The row
-- stays, so that a problem that comes and goes does not cause a mail each time.
CREATE TABLE alerts (
    key TEXT PRIMARY KEY,
    text TEXT NOT NULL,
    remedy TEXT NOT NULL,
    raised_at_ms ID,
    mailed_at_ms ID NOT NULL
) STRICT;

-- A series remembers its last dates, so that they stay in its members' calendars.
ALTER TABLE scheduled_events ADD COLUMN past_dates TEXT NOT NULL DEFAULT '[]';

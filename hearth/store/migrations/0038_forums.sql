-- The settings of forums and media channels. The tags are a JSON list.
ALTER TABLE channels ADD COLUMN available_tags TEXT NOT NULL DEFAULT '[]';
ALTER TABLE channels ADD COLUMN default_reaction_id ID;
ALTER TABLE channels ADD COLUMN default_reaction_name TEXT;
ALTER TABLE channels ADD COLUMN default_sort_order INTEGER;
ALTER TABLE channels ADD COLUMN default_forum_layout INTEGER;
ALTER TABLE channels ADD COLUMN default_tag_setting TEXT;

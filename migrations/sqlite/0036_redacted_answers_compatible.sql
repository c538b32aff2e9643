-- Older versions stored the cookies and tokens that a target answered. A task removes them in the background.
INSERT INTO upkeep (name, position) SELECT 'redact_answers', 0 WHERE EXISTS (SELECT 1 FROM monitor_revisions);

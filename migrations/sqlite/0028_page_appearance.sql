-- JSON: control-core's logo, colour, links and the sites that may frame the page.
ALTER TABLE status_pages ADD COLUMN appearance TEXT NOT NULL DEFAULT '{}';
-- The incident that a post was written from. The post outlives it.
ALTER TABLE status_posts ADD COLUMN incident_id BLOB;

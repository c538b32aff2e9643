-- JSON: the hash of the password, and when it was set. Older versions know no password, so they must take such a page
-- as unpublished, and must not publish it. `published_with_password` then says whether it is published.
ALTER TABLE status_pages ADD COLUMN password TEXT CHECK (password IS NULL OR NOT published);
ALTER TABLE status_pages ADD COLUMN published_with_password BOOLEAN NOT NULL DEFAULT FALSE;
-- JSON: the regions whose response times it shows, with their public labels.
ALTER TABLE status_pages ADD COLUMN response_times TEXT NOT NULL DEFAULT '[]';
-- How it announces repeating maintenance windows: hidden unnamed named.
ALTER TABLE status_pages ADD COLUMN maintenance TEXT NOT NULL DEFAULT 'hidden';
-- The post announces an occurrence of such a window.
ALTER TABLE status_posts ADD COLUMN from_window BOOLEAN NOT NULL DEFAULT FALSE;

-- The earlier addresses of pages, which redirect.
CREATE TABLE former_page_names (
    organisation_id UUID NOT NULL,
    name            TEXT NOT NULL,
    page_id         UUID NOT NULL,
    revision        BIGINT NOT NULL,  -- of the page, when it lost the name
    PRIMARY KEY (organisation_id, name),
    UNIQUE (name)
);

-- The occurrences of maintenance that a page has announced. A row outlives a deleted post, so that it does not return.
CREATE TABLE status_announcements (
    organisation_id UUID NOT NULL,
    page_id         UUID NOT NULL,
    starts_at       BIGINT NOT NULL,
    ends_at         BIGINT NOT NULL,
    post_id         UUID NOT NULL,
    title           TEXT NOT NULL,
    parts           TEXT NOT NULL,    -- JSON: names of parts
    PRIMARY KEY (organisation_id, page_id, starts_at, ends_at)
);

-- Why the latest delivery failed. Only meaningful while `is_failing` is set.
ALTER TABLE status_subscribers ADD COLUMN last_error TEXT;

-- Recently removed subscribers, whose earlier confirmation links must not subscribe them again.
CREATE TABLE status_unsubscribes (
    organisation_id BLOB NOT NULL,
    address_hash    TEXT NOT NULL,  -- as in `status_subscribers`, and therefore specific to a page
    removed_at      BIGINT NOT NULL,
    PRIMARY KEY (organisation_id, address_hash)
);

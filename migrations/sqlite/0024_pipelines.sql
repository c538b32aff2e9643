-- Sources that share a repository, and deployment gates.

-- JSON: the files and folders of the request that last applied the resource.
ALTER TABLE sources ADD COLUMN paths TEXT NOT NULL DEFAULT '[]';

-- The test that it belongs to. Such an order waits for its turn, and has wait_ms from its signature.
ALTER TABLE trials ADD COLUMN test_id BLOB;
ALTER TABLE trials ADD COLUMN wait_ms BIGINT;

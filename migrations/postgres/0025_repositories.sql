-- Tells two repositories apart whose name is the same source.

-- The path of the Git remote, such as shop/monitoring. NULL if no client has named one.
ALTER TABLE sources ADD COLUMN repository TEXT;

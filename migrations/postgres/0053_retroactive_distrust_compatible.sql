-- Whether the period was only recognised afterwards. The verdict history ignores the agent's failures
-- in every period, but live evaluation still counted them in these.
ALTER TABLE discredits ADD COLUMN is_retroactive BOOLEAN NOT NULL DEFAULT FALSE;

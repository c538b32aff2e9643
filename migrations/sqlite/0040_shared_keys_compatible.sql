-- Two processes that replace each other again and again share the agent's key.
ALTER TABLE agents ADD COLUMN replaced_process_id BLOB;
ALTER TABLE agents ADD COLUMN process_returns INTEGER NOT NULL DEFAULT 0;

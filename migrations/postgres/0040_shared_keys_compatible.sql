-- Two processes that replace each other again and again share the agent's key.
ALTER TABLE agents ADD COLUMN replaced_process_id UUID;
ALTER TABLE agents ADD COLUMN process_returns BIGINT NOT NULL DEFAULT 0;

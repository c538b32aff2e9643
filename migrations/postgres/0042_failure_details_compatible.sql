-- JSON: the CRC-32 of `message`, and the failure details that the agent sent with that message.
ALTER TABLE region_states ADD COLUMN failure TEXT;

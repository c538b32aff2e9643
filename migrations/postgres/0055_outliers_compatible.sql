-- The part of a series' baseline response time that distance can't explain, and the due time of the
-- baseline's oldest sample. Both are null until the baseline has been learned or next updated.
ALTER TABLE bands ADD COLUMN delay_us BIGINT;
ALTER TABLE bands ADD COLUMN delay_since BIGINT;

-- Late results come before what the live verdict has already written.
DROP INDEX outdated_records_due;
CREATE INDEX outdated_records_due ON outdated_records (is_upgrade, (cause = 'change' AND due_at > 0), due_at);

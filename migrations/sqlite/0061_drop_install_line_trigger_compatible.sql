-- No supported version writes install commands to the audit log, and migration 0041 has scrubbed the stored entries.
DROP TRIGGER audit_log_scrub_install_line;

//! Analyses tables of PostgreSQL that have grown suddenly.
//!
//! An outage fills tables that were empty. Autovacuum looks only once a minute, and until then each
//! statement about a few monitors reads the rows of all.

use super::{Store, StoreError};

/// Analyses up to three tables that have four times as many rows as the planner knows of.
pub async fn refresh(store: &Store) -> Result<(), StoreError> {
    const SQL: &str = "DO $$ DECLARE grown regclass; BEGIN
        FOR grown IN SELECT oid FROM pg_class
            WHERE relkind = 'r' AND pg_has_role(relowner, 'USAGE')
                AND relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = current_schema())
                AND least(pg_stat_get_live_tuples(oid), pg_stat_get_mod_since_analyze(oid)) > 4 * reltuples + 200
            ORDER BY reltuples LIMIT 3
        LOOP EXECUTE format('ANALYZE (SKIP_LOCKED) %s', grown); END LOOP; END $$";
    let mut tx = store.begin().await?;
    tx.execute(SQL, Vec::new()).await?;
    tx.commit().await
}

//! Updates the `/metrics` gauges for agents, open incidents and result lag.
//!
//! The values come from the database, so every replica that runs this task reports the same
//! numbers. Dashboards must aggregate them with `max` rather than `sum`.

use hyperverge_control_services::metrics::labels;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::{StoreError, agents, params, states};
use prometheus::IntGaugeVec;

/// Refreshes the gauges from the database.
pub async fn run_once(shared: &Shared) -> Result<(), StoreError> {
    const COUNT_AGENTS: &str = "SELECT
            CASE WHEN state = 'enrolled' AND lost_at IS NOT NULL THEN 'lost' ELSE state END AS word,
            COUNT(*) AS count FROM agents GROUP BY 1";
    const COUNT_INCIDENTS: &str = "SELECT scope AS word, COUNT(*) AS count FROM incidents
        WHERE resolved_at IS NULL GROUP BY scope";

    update_gauges(shared, COUNT_AGENTS, &shared.metrics.agents, &labels::agent_states()).await?;
    update_gauges(shared, COUNT_INCIDENTS, &shared.metrics.incidents_open, &labels::scopes())
        .await?;

    let mut tx = shared.store.read().await?;
    let agents = agents::list_all_enrolled(&mut tx).await?;
    shared
        .metrics
        .agents_outdated
        .set(agents.iter().map(|agent| i64::from(agent.is_outdated())).sum());

    let now = tx.now().await?;
    shared
        .metrics
        .results_behind_seconds
        .set(states::max_result_lag(&mut tx, None, now).await?.as_secs());
    Ok(())
}

async fn update_gauges(
    shared: &Shared,
    sql: &'static str,
    gauges: &IntGaugeVec,
    label_values: &[String],
) -> Result<(), StoreError> {
    let mut tx = shared.store.read().await?;
    let rows = tx.fetch_all(sql, params![]).await?;
    let mut counts = Vec::new();
    for row in &rows {
        counts.push((row.get::<String>("word")?, row.get::<i64>("count")?));
    }

    for label in label_values {
        let count = counts.iter().find(|(row_label, _)| row_label == label).map_or(0, |(_, n)| *n);
        gauges.with_label_values(&[label]).set(count);
    }
    Ok(())
}

//! Prometheus metrics for SLOs.

use hyperverge_api_types::ErrorBudget;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::probe_metrics::Gauge;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::objectives::{self, StoredObjective};
use hyperverge_control_store::{StoreError, Tx, definitions};

type BudgetValueFn = fn(&ErrorBudget) -> Option<f64>;

const BUDGET_GAUGES: [(&str, &str, BudgetValueFn); 3] = [
    (
        "probe_objective_achieved_ratio",
        "Fraction of the SLO window in which the objective was met.",
        |budget| budget.achieved,
    ),
    (
        "probe_objective_budget_left_ratio",
        "Fraction of the error budget remaining, which is negative if the SLO is breached.",
        |budget| budget.left,
    ),
    (
        "probe_objective_budget_left_seconds",
        "Error budget remaining in seconds, which is negative if the SLO is breached.",
        |budget| budget.left.map(|_| budget.allowed_seconds - budget.bad_seconds),
    ),
];

/// Builds the gauges for an organisation's SLOs. SLOs without data only export the target and info
/// series.
pub(super) async fn collect_gauges(
    tx: &mut Tx,
    organisation: OrganisationId,
    now: Timestamp,
) -> Result<Vec<Gauge>, StoreError> {
    let slos: Vec<StoredObjective> = definitions::find(tx, organisation, None).await?;
    let states = objectives::load_states(tx, organisation, &slos, now).await?;
    let mut info = Gauge::new(
        "probe_objective_info",
        "Always 1, with the SLO's `kind` (availability or latency), `period` and selected labels.",
    );
    let mut target = Gauge::new("probe_objective_target_ratio", "SLO target, as a fraction.");
    let mut burn_rate = Gauge::new(
        "probe_objective_burn_rate",
        "Error budget burn rate over each `window`: 1h, 6h, 1d and 3d. A rate of 1 uses exactly the \
         whole budget over the SLO's period.",
    );
    let mut budget_gauges =
        BUDGET_GAUGES.map(|(name, help, value_fn)| (Gauge::new(name, help), value_fn));

    for StoredObjective { id, spec, .. } in &slos {
        let name_label = ("objective", spec.name.as_str());
        let kind = if spec.latency.is_some() { "latency" } else { "availability" };
        info.add_info(
            &[name_label, ("kind", kind), ("period", &String::from(spec.window))],
            &spec.labels,
        );
        target.add(&[name_label], spec.target.fraction());
        let Some(state) = states.get(id) else { continue };
        for (gauge, value_fn) in &mut budget_gauges {
            value_fn(&state.budget).inspect(|value| gauge.add(&[name_label], *value));
        }
        for (window, rate) in &state.burn_rates {
            rate.inspect(|rate| burn_rate.add(&[name_label, ("window", window)], *rate));
        }
    }

    Ok([info, target, burn_rate].into_iter().chain(budget_gauges.map(|(gauge, _)| gauge)).collect())
}

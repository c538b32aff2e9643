//! Prometheus metrics for SLOs.

use hyperverge_api_types::ErrorBudget;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::probe_metrics::Gauge;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::objectives::{self, StoredObjective};
use hyperverge_control_store::{StoreError, Tx, definitions};

type Figure = fn(&ErrorBudget) -> Option<f64>;

const BUDGET_GAUGES: [(&str, &str, Figure); 3] = [
    ("probe_objective_achieved_ratio", "Share of good time in the window.", |it| it.achieved),
    ("probe_objective_budget_left_ratio", "Share of the error budget that is left.", |it| it.left),
    ("probe_objective_budget_left_seconds", "Bad time that the error budget still allows.", |it| {
        it.left.map(|_| it.allowed_seconds - it.bad_seconds)
    }),
];

/// Builds the gauges for an organisation's SLOs. SLOs without data only export the target and info
/// series.
pub(super) async fn gauges(
    tx: &mut Tx,
    organisation: OrganisationId,
    now: Timestamp,
) -> Result<Vec<Gauge>, StoreError> {
    let all: Vec<StoredObjective> = definitions::find(tx, organisation, None).await?;
    let states = objectives::load_states(tx, organisation, &all, now).await?;
    let mut info =
        Gauge::new("probe_objective_info", "An objective, with the labels that it selects.");
    let mut target = Gauge::new("probe_objective_target_ratio", "Share of time that must be good.");
    let mut burn = Gauge::new("probe_objective_burn_rate", "At 1, the error budget lasts exactly.");
    let mut budget = BUDGET_GAUGES.map(|(name, help, figure)| (Gauge::new(name, help), figure));

    for StoredObjective { id, spec, .. } in &all {
        let own = ("objective", spec.name.as_str());
        let kind = if spec.latency.is_some() { "latency" } else { "availability" };
        info.add_info(&[own, ("kind", kind), ("period", &String::from(spec.window))], &spec.labels);
        target.add(&[own], spec.target.fraction());
        let Some(state) = states.get(id) else { continue };
        for (gauge, figure) in &mut budget {
            figure(&state.budget).inspect(|value| gauge.add(&[own], *value));
        }
        for (window, rate) in &state.burn_rates {
            rate.inspect(|rate| burn.add(&[own, ("window", window)], *rate));
        }
    }

    Ok([info, target, burn].into_iter().chain(budget.map(|(gauge, _)| gauge)).collect())
}

//! `kind: flow`: a sequence of HTTP requests that share cookies and can use values from earlier
//! responses.

mod step;

use super::deadline::{Deadline, with_deadline};
use super::dial::add_duration;
use super::failure::Failure;
use super::http::Session;
use super::{CheckId, Probe, ProbeContext, ProbeOutput, limits, tls};
use hyperverge_agent_core::evaluator::{Evaluator, ResponseData};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::failure::Context;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Observation, Outcome, Phases, Reason, StepResult};
use hyperverge_protocol::probes::{FactValue, flow};
use step::Step;

/// The probe for `kind: flow` monitors.
#[derive(Debug)]
pub struct FlowProbe {
    steps: Vec<Step>,
    evaluator: Evaluator,
    timeout: Span,
}

impl Probe for FlowProbe {
    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let evaluator = Evaluator::new(spec)
            .map_err(|error| Failure::unsupported(Reason::UnsupportedSpec, error.to_string()))?;
        let steps = spec.flow.steps.iter().map(|step| Step::new(context, spec, step));
        Ok(Self { steps: steps.collect::<Result<_, _>>()?, evaluator, timeout: spec.timeout() })
    }

    async fn run(&self, context: &ProbeContext, check: &CheckId<'_>) -> ProbeOutput {
        let mut session = Session::with_uuid().configure_preview(context);
        let output = with_deadline!(self.timeout, |deadline, observation| {
            self.run_steps(context, check, &mut session, &mut deadline, &mut observation).await
        });
        session.finish(output)
    }
}

impl FlowProbe {
    async fn run_steps(
        &self,
        context: &ProbeContext,
        check: &CheckId<'_>,
        session: &mut Session,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<(), Failure> {
        let mut passed_count = 0;
        let mut steps = Vec::new();
        let mut flow_result = Ok::<_, Failure>(());
        let mut warning = None;
        for (index, step) in self.steps.iter().enumerate() {
            if flow_result.is_err() && !(step.spec.cleanup && step.has_required_values(session)) {
                continue;
            }
            if step.spec.cleanup {
                deadline.ensure_remaining(limits::CLEANUP_TIMEOUT);
            }

            let (mut step_observation, step_result) =
                step.run(context, check, session, deadline).await;
            let add_step_prefix = |failure: Failure| {
                failure
                    .with_context(Context::Step { number: index + 1, name: step.spec.name.clone() })
            };
            let step_result = match step_result {
                Err(degraded) if degraded.outcome == Outcome::Degraded => {
                    warning.get_or_insert((
                        add_step_prefix(degraded),
                        std::mem::take(&mut step_observation.sample),
                    ));
                    Ok(())
                }
                other => other,
            };

            let duration_ms =
                u64::try_from(step_observation.phases.total().as_millis()).unwrap_or(u64::MAX);
            steps.push(StepResult {
                name: step.spec.name.clone(),
                duration_ms,
                failed: step_result.is_err(),
            });
            if step.spec.cleanup {
                // Cleanup steps have a separate time allowance, so they don't count towards latency
                // or the timeout.
                step_observation.phases = Phases::default();
            }

            // Keep reporting the first failure, even if a later cleanup step also fails.
            if let (Err(first_failure), Err(_)) = (&mut flow_result, &step_result) {
                *first_failure = first_failure
                    .clone()
                    .with_suffix(&format!("; cleanup step {} also failed", step.spec.name));
            } else if flow_result.is_ok() {
                merge(observation, step_observation);
                flow_result = step_result.map_err(add_step_prefix);
                passed_count += i64::from(flow_result.is_ok());
            }
        }

        let times: Vec<_> =
            steps.iter().map(|step| format!("{} {} ms", step.name, step.duration_ms)).collect();
        observation.details_mut().steps = steps;
        let facts = &mut observation.details_mut().facts;
        facts.add(&flow::PASSED, FactValue::Number(passed_count));
        facts.add(&flow::TIMES, FactValue::Text(times.join(", ")));

        let response = ResponseData { values: Some(&session.values), ..ResponseData::default() };
        let evaluation =
            self.evaluator.evaluate_and_extract(observation, &response, context.0.time.unix_ms());
        observation.details_mut().measurements = evaluation.measurements;
        let result = flow_result.and(evaluation.result.map_err(Failure::from));
        match warning {
            Some((warning, sample)) if result.is_ok() => {
                observation.sample = sample;
                Err(warning)
            }
            _ => result,
        }
    }
}

/// Merges one step's observation into the flow's overall observation.
fn merge(total: &mut Observation, step: Observation) {
    for (phase, elapsed) in [
        (&mut total.phases.resolve, step.phases.resolve),
        (&mut total.phases.connect, step.phases.connect),
        (&mut total.phases.tls, step.phases.tls),
        (&mut total.phases.processing, step.phases.processing),
        (&mut total.phases.transfer, step.phases.transfer),
    ] {
        add_duration(phase, elapsed);
    }

    if let Some(details) = step.details {
        if let Some(facts) = details.tls {
            tls::record_facts(total, &facts.host.clone(), facts);
        }
        total.details_mut().http = details.http.filter(|http| !http.headers.is_empty());
    }
    // An excerpt of the body is only recorded for a step that failed.
    total.sample = step.sample;
    total.status = step.status.or(total.status);
    total.address = step.address.or(total.address);
    total.body_bytes = total.body_bytes.saturating_add(step.body_bytes);
    total.redirects = total.redirects.saturating_add(step.redirects);
}

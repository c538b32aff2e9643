//! `kind: flow`: a sequence of HTTP requests that share cookies and can use values from earlier
//! responses.

mod step;

use super::deadline::{Deadline, timed};
use super::dial::add;
use super::failure::Failure;
use super::http::Session;
use super::{CheckId, Ended, Probe, ProbeContext, limits};
use hyperverge_agent_core::judge::{ResponseData, Evaluator};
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
    judge: Evaluator,
    timeout: Span,
}

impl Probe for FlowProbe {
    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let judge = Evaluator::new(spec)
            .map_err(|rule| Failure::unsupported(Reason::UnsupportedSpec, rule.to_string()))?;
        let steps = spec.flow.steps.iter().map(|step| Step::new(context, spec, step));
        Ok(Self { steps: steps.collect::<Result<_, _>>()?, judge, timeout: spec.timeout() })
    }

    async fn run(&self, context: &ProbeContext, check: &CheckId<'_>) -> Ended {
        let mut session = Session::with_id().within(context);
        let ended = timed!(self.timeout, |deadline, seen| {
            self.go(context, check, &mut session, &mut deadline, &mut seen).await
        });
        session.end(ended)
    }
}

impl FlowProbe {
    async fn go(
        &self,
        context: &ProbeContext,
        check: &CheckId<'_>,
        session: &mut Session,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        let (mut passed, mut steps, mut ended) = (0, Vec::new(), Ok::<_, Failure>(()));
        let mut warning = None;
        for (number, step) in self.steps.iter().enumerate() {
            if ended.is_err() && !(step.spec.cleanup && step.has_values(session)) {
                continue;
            }
            if step.spec.cleanup {
                deadline.reserve(limits::CLEANUP);
            }

            let (mut one, went) = step.run(context, check, session, deadline).await;
            let named = |it: Failure| {
                it.with_context(Context::Step { number: number + 1, name: step.spec.name.clone() })
            };
            let went = match went {
                Err(soft) if soft.outcome == Outcome::Degraded => {
                    warning.get_or_insert((named(soft), std::mem::take(&mut one.sample)));
                    Ok(())
                }
                went => went,
            };

            let duration_ms = u64::try_from(one.phases.total().as_millis()).unwrap_or(u64::MAX);
            steps.push(StepResult {
                name: step.spec.name.clone(),
                duration_ms,
                failed: went.is_err(),
            });
            if step.spec.cleanup {
                // Cleanup steps have a separate time allowance, so they don't count towards latency
                // or the timeout.
                one.phases = Phases::default();
            }

            // Keep reporting the first failure, even if a later cleanup step also fails.
            if let (Err(first), Err(_)) = (&mut ended, &went) {
                *first = first
                    .clone()
                    .followed_by(&format!("; the clean-up {} failed too", step.spec.name));
            } else if ended.is_ok() {
                merge(seen, one);
                ended = went.map_err(named);
                passed += i64::from(ended.is_ok());
            }
        }

        let times: Vec<_> =
            steps.iter().map(|it| format!("{} {} ms", it.name, it.duration_ms)).collect();
        seen.details_mut().steps = steps;
        let facts = &mut seen.details_mut().facts;
        facts.add(&flow::PASSED, FactValue::Number(passed));
        facts.add(&flow::TIMES, FactValue::Text(times.join(", ")));

        let answer = ResponseData { values: Some(&session.values), ..ResponseData::default() };
        let found = self.judge.evaluate_and_extract(seen, &answer, context.0.time.unix_ms());
        seen.details_mut().measurements = found.measurements;
        let judged = ended.and(found.result.map_err(Failure::from));
        match warning {
            Some((warning, sample)) if judged.is_ok() => {
                seen.sample = sample;
                Err(warning)
            }
            _ => judged,
        }
    }
}

/// Merges one step's observation into the flow's overall observation.
fn merge(all: &mut Observation, one: Observation) {
    for (phase, took) in [
        (&mut all.phases.resolve, one.phases.resolve),
        (&mut all.phases.connect, one.phases.connect),
        (&mut all.phases.tls, one.phases.tls),
        (&mut all.phases.processing, one.phases.processing),
        (&mut all.phases.transfer, one.phases.transfer),
    ] {
        add(phase, took);
    }

    if let Some(details) = one.details {
        let kept = all.details_mut();
        kept.tls = kept.tls.take().or(details.tls);
        // Only the step that failed has headers.
        kept.http = details.http.filter(|http| !http.headers.is_empty());
    }
    // Only the step that failed has a sample.
    all.sample = one.sample;
    all.status = one.status.or(all.status);
    all.address = one.address.or(all.address);
    all.body_bytes = all.body_bytes.saturating_add(one.body_bytes);
    all.redirects = all.redirects.saturating_add(one.redirects);
    all.certificate_expires_s = all.certificate_expires_s.or(one.certificate_expires_s);
}

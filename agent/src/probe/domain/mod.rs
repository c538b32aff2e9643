//! `kind: domain`: checks when a domain's registration expires, by querying its registry over RDAP.

mod fetch;
mod registration;
mod registries;

pub(super) use registries::Registries;

use super::deadline::{Deadline, timed};
use super::failure::Failure;
use super::{CheckId, Ended, Probe, ProbeContext};
use hyperverge_agent_core::judge::{ResponseData, Evaluator};
use hyperverge_protocol::egress::parse_endpoint;
use hyperverge_protocol::monitor::{Expect, HttpOptions, Kind, MonitorSpec, Warn};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use hyperverge_protocol::probes::{FactValue, domain};
use registration::{Registration, registered_name};

const DAY_MS: i64 = 86_400_000;
const NOT_FOUND: u16 = 404;

/// The probe for `kind: domain` monitors.
#[derive(Debug)]
pub struct DomainProbe {
    name: String,
    /// Template for the RDAP request. The URL is filled in for each check.
    call: MonitorSpec,
    judge: Evaluator,
}

fn unsupported(message: String) -> Failure {
    Failure::unsupported(Reason::UnsupportedSpec, message)
}

impl Probe for DomainProbe {
    fn prepare(_: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let judge = Evaluator::new(spec).map_err(|rule| unsupported(rule.to_string()))?;
        let host = parse_endpoint(&spec.target).map_err(|rule| unsupported(rule.to_string()))?;
        let name = registered_name(host.url.domain().unwrap_or_default().trim_end_matches('.'));

        let mut call = spec.clone();
        call.kind = Kind::Http;
        let accept = ("accept".to_owned(), "application/rdap+json".to_owned());
        call.http = HttpOptions { headers: [accept].into(), ..HttpOptions::default() };
        (call.expect, call.warn, call.assert) = (Expect::default(), Warn::default(), Vec::new());
        Ok(Self { name: name.to_owned(), call, judge })
    }

    async fn run(&self, context: &ProbeContext, check: &CheckId<'_>) -> Ended {
        timed!(self.call.timeout(), |deadline, seen| {
            let asked = self.ask(context, check, &mut deadline, &mut seen).await;
            seen.sample = Vec::new();
            asked.and_then(|registration| self.conclude(context, &registration, &mut seen))
        })
    }
}

impl DomainProbe {
    async fn ask(
        &self,
        context: &ProbeContext,
        check: &CheckId<'_>,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<Registration, Failure> {
        let (name, registries) = (&self.name, &context.0.registries);
        if self.call.domain.server.is_none() {
            registries.refresh(context, check, self.call.timeout().0 / 3).await;
        }
        let server = self.call.domain.server.clone().or_else(|| registries.server(name));
        let server = server.ok_or_else(|| {
            unsupported(format!("nobody is known to answer for {name}: set domain.server"))
        })?;

        let mut call = self.call.clone();
        call.target = format!("{}/domain/{name}", server.trim_end_matches('/'));
        let not_rdap =
            || Failure::unsupported(Reason::Response, "the registry's answer is not RDAP");
        let absent = || {
            Failure::target(
                Reason::Of(&domain::NOT_REGISTERED),
                format!("nobody has registered {name}"),
            )
        };

        // Report registry errors as unsupported, because they don't indicate a problem with the
        // domain.
        match fetch::body(context, check, &call, deadline, seen).await {
            Ok(body) => match serde_json::from_slice::<Registration>(&body) {
                Ok(found) if found.is_of_domain() => Ok(found),
                Ok(Registration { error_code: Some(NOT_FOUND), .. }) => Err(absent()),
                _ => Err(not_rdap()),
            },
            // An HTML 404 page means that the server doesn't serve RDAP at this path, not that the
            // domain is unregistered.
            Err(_) if seen.status == Some(NOT_FOUND) => {
                Err(if seen.sample.trim_ascii_start().starts_with(b"<") {
                    not_rdap()
                } else {
                    absent()
                })
            }
            Err(failure) if failure.outcome == Outcome::Policy => Err(failure),
            Err(failure) => Err(Failure { outcome: Outcome::Unsupported, ..failure }),
        }
    }

    fn conclude(
        &self,
        context: &ProbeContext,
        registration: &Registration,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        let (name, options, now_ms) = (&self.name, &self.call.domain, context.0.time.unix_ms());
        let end = registration.end().map(|(text, end_ms)| {
            let days = (end_ms - now_ms).div_euclid(DAY_MS);
            let facts = &mut seen.details_mut().facts;
            facts.add(&domain::EXPIRES, FactValue::Text(text.to_owned()));
            facts.add(&domain::DAYS_LEFT, FactValue::Number(days));
            // Take the date from the original string, to keep it in the registry's time zone.
            let date = text.get(.."2026-01-31".len()).unwrap_or(text);
            match days {
                ..0 => (days, format!("the registration of {name} has ended on {date}")),
                _ => (days, format!("the registration of {name} ends on {date}, in {days} day(s)")),
            }
        });

        let ends_within = |limit: u32| end.as_ref().filter(|(days, _)| *days < i64::from(limit));
        if let Some((_, message)) = ends_within(options.expect_days) {
            return Err(Failure::target(Reason::Of(&domain::EXPIRING), message.as_str()));
        }
        if let Some(status) = registration.suspension() {
            let message = format!("the registry has suspended {name}: its status is {status}");
            return Err(Failure::target(Reason::Of(&domain::SUSPENDED), message));
        }
        if end.is_none() && (options.expect_days, options.warn_days) != (0, 0) {
            let message = format!(
                "{name} is registered, but its registry does not say until when. To check only \
                 the registration, set domain.expect_days and domain.warn_days to 0"
            );
            return Err(Failure::unsupported(Reason::Response, message));
        }

        self.judge.evaluate(seen, &ResponseData::default(), now_ms)?;
        match ends_within(options.warn_days) {
            Some((_, message)) => {
                Err(Failure::degraded(Reason::Of(&domain::EXPIRING), message.as_str()))
            }
            None => Ok(()),
        }
    }
}

//! `kind: domain`: checks when a domain's registration expires, by querying its registry over RDAP.

mod fetch;
mod registration;
mod registries;

pub(super) use registries::Registries;

use super::deadline::{Deadline, with_deadline};
use super::failure::Failure;
use super::http::derive_request_spec;
use super::{CheckId, Probe, ProbeContext, ProbeOutput};
use hyperverge_agent_core::evaluator::{Evaluator, ResponseData};
use hyperverge_protocol::egress::parse_endpoint;
use hyperverge_protocol::monitor::{Expect, HttpOptions, Kind, MonitorSpec, Warn};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use hyperverge_protocol::probes::{FactValue, domain};
use registration::{Registration, registrable_domain};

const DAY_MS: i64 = 86_400_000;
const NOT_FOUND: u16 = 404;

/// The probe for `kind: domain` monitors.
#[derive(Debug)]
pub struct DomainProbe {
    name: String,
    /// Template for the RDAP request. The URL is filled in for each check.
    request_spec: MonitorSpec,
    evaluator: Evaluator,
}

fn unsupported(message: String) -> Failure {
    Failure::unsupported(Reason::UnsupportedSpec, message)
}

impl Probe for DomainProbe {
    fn prepare(_: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let evaluator = Evaluator::new(spec).map_err(|error| unsupported(error.to_string()))?;
        let host = parse_endpoint(&spec.target).map_err(|error| unsupported(error.to_string()))?;
        let name = registrable_domain(host.url.domain().unwrap_or_default().trim_end_matches('.'));

        let mut request_spec = spec.clone();
        request_spec.kind = Kind::Http;
        let accept = ("accept".to_owned(), "application/rdap+json".to_owned());
        request_spec.http = HttpOptions { headers: [accept].into(), ..HttpOptions::default() };
        (request_spec.expect, request_spec.warn, request_spec.assert) =
            (Expect::default(), Warn::default(), Vec::new());
        Ok(Self { name: name.to_owned(), request_spec, evaluator })
    }

    async fn run(&self, context: &ProbeContext, check: &CheckId<'_>) -> ProbeOutput {
        with_deadline!(self.request_spec.timeout(), |deadline, observation| {
            let mut result =
                self.fetch_registration(context, check, &mut deadline, &mut observation).await;
            if let Ok(registration) = &mut result
                && registration.is_auto_renewed()
                && let Some(url) = registration.registrar_url()
            {
                registration.registrar =
                    self.ask_registrar(context, check, url, &mut deadline).await;
            }
            // The response and the certificate are the registry's, not the domain's.
            observation.sample = Vec::new();
            observation.certificate_expires_s = None;
            observation.details_mut().tls = None;
            result.and_then(|registration| {
                self.evaluate_registration(context, &registration, &mut observation)
            })
        })
    }
}

impl DomainProbe {
    async fn fetch_registration(
        &self,
        context: &ProbeContext,
        check: &CheckId<'_>,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<Registration, Failure> {
        let name = &self.name;
        let registries = &context.0.registries;
        if self.request_spec.domain.server.is_none() {
            registries.refresh(context, check, self.request_spec.timeout().0 / 3).await;
        }
        let server =
            self.request_spec.domain.server.clone().or_else(|| registries.server_for(name));
        let server = server.ok_or_else(|| {
            unsupported(format!("no RDAP server is known for {name}; set domain.server"))
        })?;

        let mut request_spec = self.request_spec.clone();
        request_spec.target = format!("{}/domain/{name}", server.trim_end_matches('/'));
        let not_rdap_failure = || {
            Failure::unsupported(Reason::Response, "the registry returned an invalid RDAP response")
        };
        let not_registered_failure = || {
            Failure::target(
                Reason::Of(&domain::NOT_REGISTERED),
                format!("{name} is not registered"),
            )
        };

        // Report registry errors as unsupported, because they don't indicate a problem with the
        // domain.
        match fetch::get_body(context, check, &request_spec, deadline, observation).await {
            Ok(body) => match serde_json::from_slice::<Registration>(&body) {
                Ok(registration) if registration.is_domain_object() => Ok(registration),
                Ok(Registration { error_code: Some(NOT_FOUND), .. }) => {
                    Err(not_registered_failure())
                }
                _ => Err(not_rdap_failure()),
            },
            // An HTML 404 page means that the server doesn't serve RDAP at this path, not that the
            // domain is unregistered.
            Err(_) if observation.status == Some(NOT_FOUND) => {
                Err(if observation.sample.trim_ascii_start().starts_with(b"<") {
                    not_rdap_failure()
                } else {
                    not_registered_failure()
                })
            }
            Err(failure) if failure.outcome == Outcome::Policy => Err(failure),
            Err(failure) => Err(Failure { outcome: Outcome::Unsupported, ..failure }),
        }
    }

    async fn ask_registrar(
        &self,
        context: &ProbeContext,
        check: &CheckId<'_>,
        url: &str,
        deadline: &mut Deadline<'_>,
    ) -> Option<Box<Registration>> {
        let request_spec = derive_request_spec(&self.request_spec, url);
        let mut observation = Observation::new(Outcome::Ok, None, "");
        let body = fetch::get_body(context, check, &request_spec, deadline, &mut observation).await;
        serde_json::from_slice(&body.ok()?).ok()
    }

    fn evaluate_registration(
        &self,
        context: &ProbeContext,
        registration: &Registration,
        observation: &mut Observation,
    ) -> Result<(), Failure> {
        let name = &self.name;
        let options = &self.request_spec.domain;
        let now_ms = context.0.time.unix_ms();
        let expiry = registration.expiry().map(|(text, expires_ms)| {
            let days = (expires_ms - now_ms).div_euclid(DAY_MS);
            let facts = &mut observation.details_mut().facts;
            facts.add(&domain::EXPIRES, FactValue::Text(text.to_owned()));
            facts.add(&domain::DAYS_LEFT, FactValue::Number(days));
            // Take the date from the original string, to keep it in the registry's time zone.
            let date = text.get(.."2026-01-31".len()).unwrap_or(text);
            match days {
                ..=-1 => (days, format!("domain {name} expired on {date}")),
                1 => (days, format!("domain {name} expires on {date}, in 1 day")),
                _ => (days, format!("domain {name} expires on {date}, in {days} days")),
            }
        });

        let expires_within =
            |limit: u32| expiry.as_ref().filter(|(days, _)| *days < i64::from(limit));
        if let Some((_, message)) = expires_within(options.expect_days) {
            return Err(Failure::target(Reason::Of(&domain::EXPIRING), message.as_str()));
        }
        if let Some(status) = registration.suspended_status() {
            let message = format!("domain {name} is suspended by the registry (status {status})");
            return Err(Failure::target(Reason::Of(&domain::SUSPENDED), message));
        }
        if expiry.is_none() && (options.expect_days, options.warn_days) != (0, 0) {
            let message = format!(
                "{name} is registered, but the registry does not publish an expiry date. To \
                 check only the registration, set domain.expect_days and domain.warn_days to 0"
            );
            return Err(Failure::unsupported(Reason::Response, message));
        }

        self.evaluator.evaluate(observation, &ResponseData::default(), now_ms)?;
        if registration.is_auto_renewed()
            && registration.registrar_expiry().is_none()
            && (options.expect_days, options.warn_days) != (0, 0)
        {
            let message = format!(
                "the registry extended domain {name} on its own, and the registrar has not \
                 confirmed a renewal"
            );
            // The expiry was an outage, and a mere warning would announce its recovery.
            if options.expect_days > 0 {
                return Err(Failure::unsupported(Reason::Response, message));
            }
            return Err(Failure::degraded(Reason::Of(&domain::EXPIRING), message));
        }
        match expires_within(options.warn_days) {
            Some((_, message)) => {
                Err(Failure::degraded(Reason::Of(&domain::EXPIRING), message.as_str()))
            }
            None => Ok(()),
        }
    }
}

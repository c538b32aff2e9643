//! `kind: domain`: until when a domain is registered, as its registry says (RDAP).

use super::failure::Failure;
use super::http::{HttpProbe, Session};
use super::{CheckId, Ended, Probe, ProbeContext};
use crate::probe::deadline::timed;
use hyperverge_agent_core::judge::{Answer, Judge};
use hyperverge_protocol::date::parse_rfc3339;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::egress::parse_endpoint;
use hyperverge_protocol::monitor::{Expect, HttpOptions, Kind, MonitorSpec, Warn};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use hyperverge_protocol::probes::FactValue;
use hyperverge_protocol::probes::domain::{self, DomainOptions};
use hyperverge_protocol::probes::flow::{FlowOptions, FlowStep};

const REGISTRIES: &str = include_str!("registries.txt");
const DAY_S: i64 = 86_400;
/// The expression for the end of a registration in a domain's events (RFC 9083, section 4.5).
const EXPIRES: &str =
    r#"response.json().events.filter(e, e.eventAction == "expiration")[0].eventDate"#;
/// The name under which the step takes that date.
const TAKEN: &str = "expires";
const NOT_FOUND: u16 = 404;

/// A prepared monitor of this kind.
#[derive(Debug)]
pub struct DomainProbe {
    name: String,
    call: HttpProbe,
    options: DomainOptions,
    judge: Judge,
    timeout: Span,
}

impl Probe for DomainProbe {
    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let unsupported = |message: String| Failure::unsupported(Reason::UnsupportedSpec, message);
        let judge = Judge::new(spec).map_err(|rule| unsupported(rule.to_string()))?;
        let host = parse_endpoint(&spec.target).map_err(|rule| unsupported(rule.to_string()))?;
        let name = host.url.domain().unwrap_or_default().trim_end_matches('.').to_owned();
        let server = spec.domain.server.clone().or_else(|| registry(&name));
        let server = server.ok_or_else(|| {
            unsupported(format!("nobody is known to answer for {name}: set domain.server"))
        })?;
        let mut call = spec.clone();
        call.kind = Kind::Http;
        call.target = format!("{}/domain/{name}", server.trim_end_matches('/'));
        let accept = ("accept".to_owned(), "application/rdap+json".to_owned());
        call.http = HttpOptions { headers: [accept].into(), ..HttpOptions::default() };
        (call.expect, call.warn, call.assert) = (Expect::default(), Warn::default(), Vec::new());
        call.flow = FlowOptions { steps: vec![step()] };
        Ok(Self {
            name,
            call: HttpProbe::prepare(context, &call)?,
            options: spec.domain.clone(),
            judge,
            timeout: spec.timeout(),
        })
    }

    async fn run(&self, context: &ProbeContext, check: &CheckId<'_>) -> Ended {
        timed!(self.timeout, |deadline, seen| {
            let mut session = Session::default();
            let asked =
                self.call.ask(context, check, None, &mut session, &mut deadline, &mut seen).await;
            seen.sample = Vec::new();
            match asked {
                Ok(()) => self.conclude(context, &session, &mut seen),
                Err(_) if seen.status == Some(NOT_FOUND) => {
                    let message = format!("nobody has registered {}", self.name);
                    Err(Failure::target(Reason::Of(&domain::NOT_REGISTERED), message))
                }
                // A failure of the registry says nothing about the domain.
                Err(failure) => Err(Failure { outcome: Outcome::Unsupported, ..failure }),
            }
        })
    }
}

impl DomainProbe {
    fn conclude(
        &self,
        context: &ProbeContext,
        session: &Session,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        let text = &session.value(TAKEN);
        let Some(end_ms) = parse_rfc3339(text) else {
            let message = "the registry does not say when the registration ends";
            return Err(Failure::unsupported(Reason::Response, message));
        };
        let now_s = context.0.time.unix_s();
        let days = (end_ms.div_euclid(1_000) - now_s).div_euclid(DAY_S);
        let facts = &mut seen.details_mut().facts;
        facts.add(&domain::EXPIRES, FactValue::Text(text.to_owned()));
        facts.add(&domain::DAYS_LEFT, FactValue::Number(days));
        // The day in the registry's own time zone.
        let date = text.get(.."2026-01-31".len()).unwrap_or(text);
        let message = match days {
            ..0 => format!("the registration of {} has ended on {date}", self.name),
            _ => format!("the registration of {} ends on {date}, in {days} day(s)", self.name),
        };
        let reason = Reason::Of(&domain::ENDS);
        if days < i64::from(self.options.expect_days) {
            return Err(Failure::target(reason, message));
        }
        self.judge.judge(seen, &Answer::default(), now_s)?;
        if days < i64::from(self.options.warn_days) {
            return Err(Failure::degraded(reason, message));
        }
        Ok(())
    }
}

/// The step that takes the date from the answer.
fn step() -> FlowStep {
    FlowStep {
        name: "ask".to_owned(),
        method: Default::default(),
        path: "/".to_owned(),
        headers: Default::default(),
        body: None,
        status: Expect::default().status,
        assert: Vec::new(),
        take: [(TAKEN.to_owned(), EXPIRES.to_owned())].into(),
    }
}

/// The server of the registry for `name`.
fn registry(name: &str) -> Option<String> {
    let top = name.rsplit('.').next()?;
    let lines = REGISTRIES.lines().filter(|line| !line.starts_with('#'));
    lines.filter_map(|line| line.split_once(' ')).find_map(|(server, tops)| {
        tops.split(' ').any(|one| one == top).then(|| server.replace("{}", top))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_top_level_has_its_registry() {
        let of = |name| registry(name);
        assert_eq!(of("example.com").as_deref(), Some("https://rdap.verisign.com/com/v1/"));
        assert_eq!(
            of("a.example.org").as_deref(),
            Some("https://rdap.publicinterestregistry.org/rdap/")
        );
        assert_eq!(of("example.dev").as_deref(), Some("https://pubapi.registry.google/rdap/"));
        assert_eq!(of("example.invalid"), None);
    }
}

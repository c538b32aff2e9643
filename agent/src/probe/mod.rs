//! Step 3 of ARCHITECTURE.md, the check: one file or folder for each kind of check.
//!
//! Probes connect through [`dial`], which uses [`route`], [`resolve`], [`connect`] and [`tls`]. So
//! all of them follow the host's egress policy, measure their phases in the same way, and end at
//! one deadline. A probe keeps nothing between checks. What all checks of a monitor share is in
//! [`Prepared`].
//!
//! To add a kind, write a type that implements [`Probe`] in a file or folder of the kind's name,
//! and add it to [`entry`]. Test it against a server that misbehaves (`tests/all/probe/`) and against a
//! common one (`tests/system/conformance/`). `hyperverge_protocol::probes` lists the other steps. An error
//! that this host may have caused is never `fail`; see [`failure::Failure`].

pub mod arrival;
mod auth;
pub mod budget;
pub mod certificate;
pub mod client;
pub mod connect;
pub mod conversation;
pub mod datagram;
pub mod deadline;
pub mod dial;
pub mod dns;
pub mod domain;
mod each_address;
pub mod endpoint;
pub mod failure;
pub mod flow;
pub mod grpc;
mod handshake;
pub mod host_rules;
pub mod http;
pub mod icmp;
mod lanes;
pub mod limits;
pub mod lookup;
pub mod mysql;
pub mod ntp;
mod order;
pub mod own_servers;
pub mod quic;
mod race;
pub mod resolve;
pub mod route;
pub mod starttls;
pub mod tcp;
pub mod tls;
pub mod trace;
pub mod udp;
pub mod wire;

use crate::clock::Moment;
use crate::control_time::ControlTime;
use budget::BodyBudget;
use client::ClientProbe;
use deadline::overrun;
use failure::{Failure, inverted};
use futures_util::future::BoxFuture;
use host_rules::HostRules;
use hyperverge_agent_core::rate::TargetRate;
use hyperverge_agent_core::secrets::{Secrets, hide_in_preview};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::monitor::{FEATURES, Kind, MonitorSpec};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use hyperverge_protocol::trace_context::{TRACEPARENT, TraceContext};
use hyperverge_trust::Roots;
use resolve::{Resolve, SystemResolver};
use std::sync::{Arc, Mutex};

/// The agent's settings for checks.
#[derive(Debug)]
pub struct ProbeSettings {
    /// The networks that checks may reach.
    pub egress: EgressPolicy,
    /// Ports, rate and proxy.
    pub rules: HostRules,
    /// The certificate authorities that checks trust.
    pub roots: Roots,
    /// The agent's version, for `User-Agent`.
    pub version: String,
    /// Looks up names. `None` uses the host's resolver configuration.
    pub resolver: Option<Arc<dyn Resolve>>,
    /// The name servers for checks of kind `dns` without a server. `None` uses those of the host.
    pub name_servers: Option<dns::NameServers>,
    /// Bytes for the bodies of all running checks together.
    pub bodies: usize,
    /// The URL of the list of domain registries. `None` uses only the built-in one.
    pub registries: Option<String>,
}

impl Default for ProbeSettings {
    fn default() -> Self {
        Self {
            egress: EgressPolicy::default(),
            rules: HostRules::default(),
            roots: Roots::default(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            resolver: None,
            name_servers: None,
            bodies: limits::BODIES_BYTES,
            registries: None,
        }
    }
}

/// Why checks cannot be set up.
#[derive(Debug, thiserror::Error)]
pub enum ProbeSetupError {
    #[error("the agent's version must be usable in a header: {0:?}")]
    Version(String),
}

/// What all checks of this process share. It is cheap to clone.
#[derive(Debug, Clone)]
pub struct ProbeContext(Arc<Shared>, Answers);

/// What checks do with HTTP answers after judging them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Answers {
    Dropped,
    Previewed,
}

#[derive(Debug)]
struct Shared {
    egress: EgressPolicy,
    /// The policy for the host's own proxy.
    everywhere: EgressPolicy,
    rules: HostRules,
    rate: Mutex<TargetRate>,
    resolver: Arc<dyn Resolve>,
    name_servers: dns::NameServers,
    tls: tls::TlsClients,
    time: ControlTime,
    pings: icmp::Sockets,
    quic: quic::QuicSettings,
    bodies: BodyBudget,
    registries: domain::Registries,
    tokens: auth::Tokens,
    user_agent: ::http::HeaderValue,
    plain_headers: Arc<::http::HeaderMap>,
}

impl ProbeContext {
    /// Prepares what is made only once: TLS configurations, resolver, headers.
    pub fn new(settings: ProbeSettings) -> Result<Self, ProbeSetupError> {
        let user_agent = format!("hyperverge-agent/{}", settings.version);
        let user_agent = ::http::HeaderValue::try_from(user_agent)
            .map_err(|_| ProbeSetupError::Version(settings.version))?;
        let last = own_servers::LastAnswer::default();
        let time = ControlTime::default();
        Ok(Self(
            Arc::new(Shared {
                egress: settings.egress,
                everywhere: EgressPolicy::everywhere(),
                rate: Mutex::new(TargetRate::new(settings.rules.checks_per_minute)),
                rules: settings.rules,
                resolver: settings
                    .resolver
                    .unwrap_or_else(|| Arc::new(SystemResolver::new(last.clone()))),
                name_servers: settings
                    .name_servers
                    .unwrap_or_else(|| dns::NameServers::of_host(last)),
                tls: tls::TlsClients::new(&settings.roots, &time),
                time,
                pings: icmp::Sockets::default(),
                quic: quic::QuicSettings::new(),
                bodies: BodyBudget::new(settings.bodies),
                registries: domain::Registries::new(settings.registries),
                tokens: auth::Tokens::default(),
                plain_headers: Arc::new(http::request::plain(&user_agent)),
                user_agent,
            }),
            Answers::Dropped,
        ))
    }

    /// The same context, for checks whose observations have a preview of the answers.
    #[must_use]
    pub fn previewing(&self) -> Self {
        Self(self.0.clone(), Answers::Previewed)
    }

    fn is_previewing(&self) -> bool {
        self.1 == Answers::Previewed
    }

    /// Sets the time for certificates: the boot clock plus `offset_us` microseconds.
    pub fn set_time(&self, offset_us: i64) {
        self.0.time.set_offset(offset_us);
    }
}

/// Identifies a check to its target, so that the target's operators can find its monitor.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CheckId<'a> {
    pub monitor_name: &'a str,
    pub region: &'a str,
    pub slot: i64,
    /// The span of the check, if its requests name it.
    pub trace: Option<TraceContext>,
}

impl CheckId<'_> {
    fn traceparent(&self) -> Option<(::http::HeaderName, ::http::HeaderValue)> {
        let value = self.trace?.traceparent().try_into().ok()?;
        Some((::http::HeaderName::from_static(TRACEPARENT), value))
    }
}

/// A kind of check.
pub trait Probe: std::fmt::Debug + Sized + Send + Sync + 'static {
    /// Whether this host allows such checks.
    fn is_able() -> bool {
        true
    }

    /// Prepares what all checks of a monitor share. Every check reports an error of it.
    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure>;

    /// Makes one check. It must end within [`MonitorSpec::longest_check`], and must not panic, whatever the
    /// target sends.
    fn run(
        &self,
        context: &ProbeContext,
        check: &CheckId<'_>,
    ) -> impl Future<Output = Ended> + Send;
}

/// What one check saw, and whether it succeeded.
#[derive(Debug)]
pub struct Ended {
    /// The caller sets the outcome.
    pub seen: Observation,
    pub judged: Result<(), Failure>,
    /// Secrets that the target gave to this check. The caller redacts them.
    pub received: Vec<String>,
}

/// A prepared probe, or why it cannot check.
type Ready = Result<Box<dyn AnyProbe>, Failure>;

/// A monitor that is prepared for checks.
#[derive(Debug)]
pub struct Prepared {
    probe: Ready,
    invert: bool,
    timeout: Span,
    secrets: Secrets,
    /// The monitor, if it checks each address.
    each_address: Option<Box<MonitorSpec>>,
    /// The monitor, if its answers are previewed.
    previewed: Option<Box<MonitorSpec>>,
    /// The host that it checks, if this host limits the rate.
    limited_host: Option<Box<str>>,
}

/// A [`Probe`] of any kind.
trait AnyProbe: std::fmt::Debug + Send + Sync {
    /// Calls [`Probe::run`]. In a box, because otherwise a ping would take as much memory as an
    /// http check.
    fn check<'a>(
        &'a self,
        context: &'a ProbeContext,
        check: &'a CheckId<'_>,
    ) -> BoxFuture<'a, Ended>;
}

impl<P: Probe> AnyProbe for P {
    fn check<'a>(
        &'a self,
        context: &'a ProbeContext,
        check: &'a CheckId<'_>,
    ) -> BoxFuture<'a, Ended> {
        Box::pin(self.run(context, check))
    }
}

/// The functions of a kind.
struct Entry {
    prepare: fn(&ProbeContext, &MonitorSpec) -> Ready,
    is_able: fn() -> bool,
}

impl Entry {
    /// For kinds that no agent checks.
    const NONE: Self = Self {
        prepare: |_, _| Err(Failure::unsupported(Reason::UnsupportedKind, "no agent checks it")),
        is_able: || false,
    };

    fn of<P: Probe>() -> Self {
        Self {
            prepare: |context, spec| Ok(Box::new(P::prepare(context, spec)?)),
            is_able: P::is_able,
        }
    }
}

/// The registry, with one line for each kind.
fn entry(kind: Kind) -> Entry {
    match kind {
        Kind::Http => Entry::of::<http::HttpProbe>(),
        Kind::Tcp => Entry::of::<tcp::TcpProbe>(),
        Kind::Icmp => Entry::of::<icmp::IcmpProbe>(),
        Kind::Dns => Entry::of::<dns::DnsProbe>(),
        Kind::Tls => Entry::of::<certificate::TlsProbe>(),
        Kind::Ntp => Entry::of::<ntp::NtpProbe>(),
        Kind::Smtp => Entry::of::<ClientProbe<client::Smtp>>(),
        Kind::Imap => Entry::of::<ClientProbe<client::Imap>>(),
        Kind::Ssh => Entry::of::<client::SshProbe>(),
        Kind::Postgres => Entry::of::<ClientProbe<client::Postgres>>(),
        Kind::Mysql => Entry::of::<ClientProbe<client::Mysql>>(),
        Kind::Redis => Entry::of::<ClientProbe<client::Redis>>(),
        Kind::Websocket => Entry::of::<client::WebsocketProbe>(),
        Kind::Grpc => Entry::of::<grpc::GrpcProbe>(),
        Kind::Udp => Entry::of::<udp::UdpProbe>(),
        Kind::Flow => Entry::of::<flow::FlowProbe>(),
        Kind::Domain => Entry::of::<domain::DomainProbe>(),
        Kind::Heartbeat => Entry::NONE,
    }
}

impl Prepared {
    /// Prepares what all checks of `spec` share. `spec` must satisfy [`MonitorSpec::check`], as the
    /// result of [`MonitorSpec::from_json`] does. This never fails: if a monitor cannot be checked,
    /// every check reports why.
    pub fn new(context: &ProbeContext, spec: &MonitorSpec) -> Self {
        let probe = (entry(spec.kind).prepare)(context, spec);
        let each_address =
            (spec.network.each_address && probe.is_ok()).then(|| spec.clone().into());
        let (timeout, secrets) = (spec.timeout(), Secrets::new(spec));
        let is_limited = context.0.rules.checks_per_minute > 0 && probe.is_ok();
        let limited_host = is_limited.then(|| spec.asked_host().into());
        let previewed = context.is_previewing().then(|| spec.clone().into());
        Self { probe, invert: spec.invert, timeout, secrets, each_address, previewed, limited_host }
    }

    /// Makes one check. It ends within [`MonitorSpec::longest_check`].
    pub async fn run(&self, context: &ProbeContext, check: &CheckId<'_>) -> Observation {
        if let Some(Err(failure)) = self.limited_host.as_ref().map(|it| context.judge_rate(it)) {
            return Observation::bare(failure.outcome, Some(failure.reason), failure.message);
        }
        match &self.each_address {
            // In a box, because few checks need so much memory.
            Some(spec) => Box::pin(each_address::run(context, spec, check)).await,
            None => self.run_once(context, check).await,
        }
    }

    async fn run_once(&self, context: &ProbeContext, check: &CheckId<'_>) -> Observation {
        let began = Moment::now();
        let Ended { mut seen, judged, received } = match &self.probe {
            Err(failure) => Ended {
                seen: Observation::bare(Outcome::Ok, None, ""),
                judged: Err(failure.clone()),
                received: Vec::new(),
            },
            Ok(probe) => probe.check(context, check).await,
        };
        let judged = match overrun(&seen.phases, self.timeout) {
            Some(failure) if went_through(&judged) => Err(failure),
            _ => judged,
        };
        let judged = failure::ignore_if_suspended(judged, began.slept_until(&Moment::now()));
        match if self.invert { inverted(judged) } else { judged } {
            Ok(()) => seen.sample = Vec::new(),
            Err(failure) => failure.end(&mut seen),
        }
        // An inverted check succeeds with the answer that made its probe fail.
        let http = seen.details.as_mut().and_then(|details| details.http.as_mut());
        if let Some(http) = http.filter(|_| seen.outcome != Outcome::Fail) {
            http.headers.clear();
        }
        self.secrets.hide(&mut seen, &received);
        seen.preview =
            seen.preview.take().zip(self.previewed.as_ref()).map(|(mut preview, spec)| {
                hide_in_preview(&mut preview, spec, &received);
                preview
            });
        seen
    }
}

/// The capabilities of this version on this host, sorted. They are determined for each session,
/// because a permission may be granted while the agent runs.
pub fn capabilities() -> Vec<String> {
    let able = Kind::ALL.into_iter().filter(|kind| (entry(*kind).is_able)());
    let kinds = able.map(Kind::capability);
    let mut words: Vec<String> = kinds.chain(FEATURES).map(ToOwned::to_owned).collect();
    words.sort_unstable();
    words
}

/// Prepares and makes one check. For repeated checks, keep a [`Prepared`].
pub async fn run(context: &ProbeContext, spec: &MonitorSpec, check: &CheckId<'_>) -> Observation {
    Prepared::new(context, spec).run(context, check).await
}

/// Whether the target did everything, even if late.
fn went_through(judged: &Result<(), Failure>) -> bool {
    judged.as_ref().map_or_else(|failure| failure.outcome == Outcome::Degraded, |()| true)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What glibc keeps at hand for a thread (tcache); above, each allocation is a search.
    const AT_HAND_BYTES: usize = 1_032;

    #[test]
    fn a_ping_takes_little_room() {
        let context = ProbeContext::new(ProbeSettings::default()).expect("builds");
        let json = br#"{ "name": "a", "kind": "icmp", "target": "9.9.9.9" }"#;
        let spec = MonitorSpec::from_json(json).expect("valid");
        let probe = icmp::IcmpProbe::prepare(&context, &spec);
        let check = CheckId { monitor_name: "a", region: "b", slot: 1, trace: None };
        let bytes = probe.as_ref().map(|probe| size_of_val(&probe.run(&context, &check)));
        assert!(bytes.expect("allowed") < AT_HAND_BYTES, "a ping's future has grown");
    }
}

//! Resolves host names, with a fresh lookup for every check.
//!
//! Nothing is cached, because the lookup is a measured phase and failures of the target's name
//! servers must be detected immediately. For the same reason, checks never share a lookup (see
//! [`super::lanes`]). The host's `resolv.conf` and hosts file are reloaded when they change (see
//! [`super::own_servers`]).

use super::failure::Failure;
use super::lanes::Lanes;
use super::lookup::{self, Provider, Resolver};
use super::own_servers::{self, HOSTS, LastAnswer, RESOLV_CONF, Watched};
use crate::clock;
use futures_util::future::{BoxFuture, join};
use hickory_resolver::Hosts;
use hickory_resolver::config::{LookupIpStrategy, ResolveHosts, ResolverConfig, ResolverOpts};
use hickory_resolver::lookup_ip::LookupIp;
use hickory_resolver::net::{DnsError, NetError};
use hickory_resolver::proto::op::{Query, ResponseCode};
use hickory_resolver::proto::rr::{Name, RecordType};
use hickory_resolver::system_conf::parse_resolv_conf;
use hyperverge_protocol::monitor::Family;
use hyperverge_protocol::outcome::{Outcome, Reason};
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;

/// Resolves host names. Tests implement this trait to return results that a real name server
/// wouldn't.
pub trait Resolve: std::fmt::Debug + Send + Sync {
    /// Returns a non-empty, unordered list of the addresses of `name`. Only `family` needs to be
    /// queried, but the result may include other families.
    fn resolve<'a>(
        &'a self,
        name: &'a str,
        family: Family,
    ) -> BoxFuture<'a, Result<Vec<IpAddr>, Failure>>;

    /// Returns `true` if the name servers haven't responded to any recent query. In that case, a
    /// timeout of the lookup that started at `started_ms` (boot clock) isn't attributed to the
    /// target.
    fn is_silent(&self, began_ms: i64) -> bool {
        let _ = began_ms;
        false
    }
}

/// A hickory-based resolver that uses the host's DNS configuration.
pub struct SystemResolver {
    resolvers: Watched<Result<Resolvers, String>>,
    last: LastAnswer,
}

/// A DNS configuration and the pool of resolvers built from it.
struct Resolvers {
    config: ResolverConfig,
    options: ResolverOpts,
    hosts: Arc<Hosts>,
    lanes: Lanes<Families>,
}

/// One resolver per address family setting, because hickory fixes the family when a resolver is
/// built.
struct Families {
    any: Resolver,
    ipv4: Resolver,
    ipv6: Resolver,
}

impl std::fmt::Debug for SystemResolver {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SystemResolver").field("last", &self.last).finish_non_exhaustive()
    }
}

impl SystemResolver {
    /// Creates a resolver from the host's configuration, recording responses in `health`.
    ///
    /// If there is no configuration, only IP addresses can be checked, and all lookups fail with
    /// `agent_fault`.
    pub fn new(last: LastAnswer) -> Self {
        let files = [Path::new(RESOLV_CONF), Path::new(HOSTS)];
        Self { resolvers: Watched::new(&files, Resolvers::read), last }
    }

    /// Creates a resolver that uses the name servers in `config` instead of the host's.
    pub fn with_config(config: ResolverConfig, options: ResolverOpts) -> Self {
        let built = Resolvers::new(config, options);
        let resolvers = Watched::fixed(built.map_err(|error| error.to_string()), Resolvers::read);
        Self { resolvers, last: LastAnswer::default() }
    }
}

impl Resolvers {
    fn read(file: &Path) -> Result<Self, String> {
        let read = std::fs::read(file).map_err(|error| error.to_string())?;
        parse_resolv_conf(read)
            .and_then(|(config, options)| Self::new(config, options))
            .map_err(|error| error.to_string())
    }

    fn new(config: ResolverConfig, mut options: ResolverOpts) -> Result<Self, NetError> {
        options.cache_size = 0;
        let hosts = match options.use_hosts_file {
            ResolveHosts::Never => Hosts::default(),
            ResolveHosts::Always | ResolveHosts::Auto => Hosts::from_system().unwrap_or_default(),
        };

        // Share one copy of the hosts file, rather than having each resolver read it.
        options.use_hosts_file = ResolveHosts::Never;
        let hosts = Arc::new(hosts);
        let lanes = Lanes::new(Families::new(&config, &options, &hosts)?);
        Ok(Self { config, options, hosts, lanes })
    }

    /// Runs [`FamilyResolvers::look_up`] on a resolver that isn't already looking up `name`.
    async fn look_up(&self, name: &str, family: Family) -> Vec<Result<LookupIp, NetError>> {
        let another = || Families::new(&self.config, &self.options, &self.hosts).ok();
        let (families, lane) = self.lanes.enter(name, another);
        if lane.is_none() {
            lookup::doubt();
        }
        match self.wanted(name) {
            Ok(wanted) => families.look_up(wanted, family).await,
            Err(error) => vec![Err(error)],
        }
    }

    /// Returns the name to query, following the same rules as other processes on the host.
    ///
    /// The search list applies to names with fewer than `ndots` dots, such as Kubernetes service
    /// names. Other names are treated as fully qualified, so that a missing target isn't found in
    /// another domain.
    fn wanted(&self, name: &str) -> Result<Name, NetError> {
        let labels = name.strip_suffix('.').unwrap_or(name);
        // Build the name from raw labels, because many names contain underscores.
        let mut wanted = Name::from_labels(labels.split('.').map(str::as_bytes))?;
        let is_known = [RecordType::A, RecordType::AAAA].into_iter().any(|kind| {
            self.hosts.lookup_static_host(&Query::query(wanted.clone(), kind)).is_some()
        });
        let dots = labels.matches('.').count();
        wanted.set_fqdn(name.ends_with('.') || is_known || dots >= self.options.ndots.max(1));
        Ok(wanted)
    }

    /// Returns `true` if the servers answer a query for the root NS records, which needs no
    /// upstream server. Concurrent test queries may be deduplicated.
    async fn answer_at_all(&self) -> bool {
        match self.lanes.any().any.lookup(Name::root(), RecordType::NS).await {
            Ok(_) => true,
            Err(error) => code(&error) == Some(ResponseCode::NoError),
        }
    }
}

impl Families {
    fn new(
        config: &ResolverConfig,
        options: &ResolverOpts,
        hosts: &Arc<Hosts>,
    ) -> Result<Self, NetError> {
        let of = |strategy| {
            let provider = Provider::default();
            let mut builder = Resolver::builder_with_config(config.clone(), provider);
            *builder.options_mut() = options.clone();
            builder.options_mut().ip_strategy = strategy;
            let mut resolver = builder.build()?;
            resolver.set_hosts(Arc::clone(hosts));
            Ok::<_, NetError>(resolver)
        };
        Ok(Self {
            any: of(LookupIpStrategy::Ipv6AndIpv4)?,
            ipv4: of(LookupIpStrategy::Ipv4Only)?,
            ipv6: of(LookupIpStrategy::Ipv6Only)?,
        })
    }

    /// Performs the lookups needed for `family` and returns each result.
    ///
    /// IPv4 and IPv6 are looked up separately, because hickory reports only the first of two
    /// failures. If the search list applies, they are looked up together so that both resolve in
    /// the same domain.
    async fn look_up(&self, name: Name, family: Family) -> Vec<Result<LookupIp, NetError>> {
        match family {
            Family::Any if name.is_fqdn() => {
                let ipv6 = self.ipv6.lookup_ip(name.clone());
                let (ipv6, ipv4) = join(ipv6, self.ipv4.lookup_ip(name)).await;
                vec![ipv6, ipv4]
            }
            Family::Any => vec![self.any.lookup_ip(name).await],
            Family::Ipv4 => vec![self.ipv4.lookup_ip(name).await],
            Family::Ipv6 => vec![self.ipv6.lookup_ip(name).await],
        }
    }
}

impl Resolve for SystemResolver {
    fn resolve<'a>(
        &'a self,
        name: &'a str,
        family: Family,
    ) -> BoxFuture<'a, Result<Vec<IpAddr>, Failure>> {
        Box::pin(async move {
            let resolvers = self.resolvers.current();
            let resolvers = resolvers.as_ref().as_ref().map_err(|error| {
                let message =
                    format!("the agent's host has no usable resolver configuration: {error}");
                Failure::unsupported(Reason::AgentFault, message)
            })?;

            let began_ms = clock::boot_ms();
            let lookup = resolvers.look_up(name, family);
            let found = self.last.accompany(lookup, resolvers.answer_at_all()).await;
            let served = found.iter().any(|found| match found {
                Ok(found) => !is_of_hosts_file(found),
                Err(error) => code(error).is_some_and(serves),
            });
            if served && !is_answered_here(name) {
                self.last.note();
            }

            let mut addresses = Vec::new();
            let mut failed = None;
            for found in found {
                match found {
                    Ok(found) => addresses.extend(found.iter()),
                    Err(NetError::Timeout) if self.is_silent(began_ms) => {
                        failed = Some(tell_more(failed, own_servers::silent()));
                    }
                    Err(error) => failed = Some(tell_more(failed, judge(name, family, &error))),
                }
            }

            match failed {
                _ if !addresses.is_empty() => Ok(addresses),
                Some(failed) if is_doubtful(failed.reason) => {
                    let serve = self.last.serve_others(resolvers.answer_at_all()).await;
                    Err(if serve { failed } else { own_servers::useless() })
                }
                Some(failed) => Err(failed),
                None => Err(no_address(name, family)),
            }
        })
    }

    fn is_silent(&self, began_ms: i64) -> bool {
        self.last.is_long_ago(began_ms)
    }
}

/// Returns `true` if the failure could be caused by the host's name servers rather than by the
/// name.
fn is_doubtful(reason: Reason) -> bool {
    matches!(reason, Reason::DnsServfail | Reason::DnsRefused)
}

/// Returns `true` if the response code shows that the server is working.
fn serves(code: ResponseCode) -> bool {
    matches!(code, ResponseCode::NoError | ResponseCode::NXDomain)
}

/// Returns the response code if `error` represents a response without records.
fn code(error: &NetError) -> Option<ResponseCode> {
    match error {
        NetError::Dns(DnsError::ResponseCode(code)) => Some(*code),
        NetError::Dns(DnsError::NoRecordsFound(none)) => Some(none.response_code),
        _ => None,
    }
}

/// Returns `true` if the addresses came from the hosts file, whose records have the maximum TTL. A
/// server response with that TTL is merely left out of health tracking.
fn is_of_hosts_file(found: &LookupIp) -> bool {
    found.as_lookup().answers().iter().all(|record| record.ttl == MAX_TTL)
}

const MAX_TTL: u32 = 86_400;

/// Returns `true` if hickory resolves `name` without querying a server (RFC 6761, RFC 7686).
fn is_answered_here(name: &str) -> bool {
    let name = name.strip_suffix('.').unwrap_or(name);
    let last = name.rsplit('.').next().unwrap_or(name);
    ["localhost", "invalid", "onion"].iter().any(|zone| last.eq_ignore_ascii_case(zone))
}

/// Returns the more informative of two failures. A missing name or address is inconclusive if the
/// lookup for the other address family failed for a different reason.
fn tell_more(before: Option<Failure>, now: Failure) -> Failure {
    let weight = |failure: &Failure| match failure.reason {
        Reason::DnsNoAddress => 0,
        Reason::DnsNxdomain => 1,
        _ if failure.outcome == Outcome::Fail => 2,
        _ => 3,
    };
    match before {
        Some(before) if weight(&before) >= weight(&now) => before,
        _ => now,
    }
}

fn no_address(name: &str, family: Family) -> Failure {
    let record = match family {
        Family::Any => "A or AAAA",
        Family::Ipv4 => "A",
        Family::Ipv6 => "AAAA",
    };
    Failure::target(Reason::DnsNoAddress, format!("{name} has no {record} record"))
}

/// Converts a resolver error for `name` to a check failure.
fn judge(name: &str, family: Family, error: &NetError) -> Failure {
    if let Some(code) = code(error) {
        return judge_code(name, family, code);
    }
    match error {
        NetError::Timeout => {
            Failure::target(Reason::DnsTimeout, format!("no name server answered for {name}"))
        }
        // The resolver only contacts the host's name servers, so an I/O error isn't a target
        // failure.
        NetError::Io(error) => Failure::of_this_host(error).unwrap_or_else(|| unreachable(error)),
        NetError::NoConnections => unreachable(error),
        NetError::Busy => {
            Failure::unsupported(Reason::AgentFault, "the agent's resolver is overloaded")
        }
        error => other(name, error),
    }
}

fn judge_code(name: &str, family: Family, code: ResponseCode) -> Failure {
    match code {
        ResponseCode::NoError => no_address(name, family),
        ResponseCode::NXDomain => {
            Failure::target(Reason::DnsNxdomain, format!("{name} does not exist"))
        }
        ResponseCode::ServFail => Failure::target(
            Reason::DnsServfail,
            format!("the name servers of {name} failed (SERVFAIL)"),
        ),
        ResponseCode::Refused => Failure::target(
            Reason::DnsRefused,
            format!("the name server refused to answer for {name}"),
        ),
        code => other(name, &code),
    }
}

fn unreachable(error: &dyn std::fmt::Display) -> Failure {
    let message = format!("the agent's own name servers cannot be reached: {error}");
    Failure::unsupported(Reason::AgentFault, message)
}

fn other(name: &str, error: &dyn std::fmt::Display) -> Failure {
    Failure::target(Reason::DnsError, format!("{name} could not be resolved: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use hickory_resolver::net::NoRecords;
    use hickory_resolver::proto::op::Query;

    #[test]
    fn of_two_lookups_the_one_that_says_more_is_told() {
        let of = |reason| Failure::target(reason, "x");
        let ours = Failure::unsupported(Reason::AgentFault, "x");
        let rising =
            [of(Reason::DnsNoAddress), of(Reason::DnsNxdomain), of(Reason::DnsServfail), ours];
        for pair in rising.windows(2) {
            let [less, more] = pair else { panic!("pairs") };
            assert_eq!(tell_more(Some(less.clone()), more.clone()), *more);
            assert_eq!(tell_more(Some(more.clone()), less.clone()), *more);
        }
        let (first, second) = (of(Reason::DnsServfail), of(Reason::DnsTimeout));
        assert_eq!(tell_more(Some(first.clone()), second), first);
    }

    #[test]
    fn the_hosts_name_server_may_be_a_metadata_service() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("resolv.conf");
        std::fs::write(&file, "nameserver 169.254.169.254\n").expect("written");
        let resolvers = Resolvers::read(&file).expect("a configuration");
        let servers = resolvers.config.name_servers().iter().map(|server| server.ip.to_string());
        assert_eq!(servers.collect::<Vec<_>>(), ["169.254.169.254"]);
    }

    #[test]
    fn some_names_are_never_asked_about() {
        for name in ["a.invalid.", "x.onion", "LOCALHOST", "a.localhost."] {
            assert!(is_answered_here(name), "{name}");
        }
        for name in ["invalid.example.", "a.test.", "onions"] {
            assert!(!is_answered_here(name), "{name}");
        }
    }

    #[test]
    fn each_error_of_the_resolver_has_its_reason() {
        let empty =
            |code| NetError::Dns(DnsError::NoRecordsFound(NoRecords::new(Query::new(), code)));
        let io = |errno: rustix::io::Errno| NetError::Io(Arc::new(errno.into()));
        for (error, outcome, reason) in [
            (empty(ResponseCode::NXDomain), Outcome::Fail, Reason::DnsNxdomain),
            (empty(ResponseCode::NoError), Outcome::Fail, Reason::DnsNoAddress),
            (empty(ResponseCode::ServFail), Outcome::Fail, Reason::DnsServfail),
            (
                DnsError::ResponseCode(ResponseCode::Refused).into(),
                Outcome::Fail,
                Reason::DnsRefused,
            ),
            (DnsError::ResponseCode(ResponseCode::NotImp).into(), Outcome::Fail, Reason::DnsError),
            (NetError::Timeout, Outcome::Fail, Reason::DnsTimeout),
            (NetError::NoConnections, Outcome::Unsupported, Reason::AgentFault),
            (NetError::Busy, Outcome::Unsupported, Reason::AgentFault),
            (io(rustix::io::Errno::MFILE), Outcome::Unsupported, Reason::AgentFault),
            (io(rustix::io::Errno::CONNREFUSED), Outcome::Unsupported, Reason::AgentFault),
        ] {
            let failure = judge("a.example", Family::Any, &error);
            assert_eq!((failure.outcome, failure.reason), (outcome, reason), "{error:?}");
        }
    }
}

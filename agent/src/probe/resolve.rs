//! Resolves host names, with a fresh lookup for every check.
//!
//! Nothing is cached, because the lookup is a measured phase and failures of the target's name
//! servers must be detected immediately. For the same reason, checks never share a lookup (see
//! [`super::lanes`]). The host's `resolv.conf` and hosts file are reloaded when they change (see
//! [`super::own_servers`]).

use super::failure::Failure;
use super::hosts_file::HostsFile;
use super::in_order::{self, Worth};
use super::lanes::ResolverPool;
use super::limits::IPV6_LOOKUP_PATIENCE;
use super::lookup::{self, Resolver, TimingProvider};
use super::own_servers::{self, HOSTS_FILE, NameServerHealth, RESOLV_CONF, WatchedFile};
use super::resolv_conf::ResolvConf;
use crate::clock;
use futures_util::future::{BoxFuture, Either, select};
use futures_util::stream::{FuturesUnordered, StreamExt};
use hickory_resolver::config::{LookupIpStrategy, ResolveHosts, ResolverConfig, ResolverOpts};
use hickory_resolver::lookup_ip::LookupIp;
use hickory_resolver::net::{DnsError, NetError};
use hickory_resolver::proto::op::ResponseCode;
use hickory_resolver::proto::rr::{Name, RecordType};
use hyperverge_protocol::monitor::Family;
use hyperverge_protocol::outcome::{Outcome, Reason};
use std::net::IpAddr;
use std::path::Path;
use std::pin::pin;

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
    fn is_unresponsive(&self, started_ms: i64) -> bool {
        let _ = started_ms;
        false
    }
}

/// A hickory-based resolver that uses the host's DNS configuration.
pub struct SystemResolver {
    hosts: WatchedFile<HostsFile>,
    resolvers: WatchedFile<Result<Resolvers, String>>,
    health: NameServerHealth,
}

/// A DNS configuration and the pool of resolvers built from it.
struct Resolvers {
    config: ResolverConfig,
    options: ResolverOpts,
    skips_ipv6: bool,
    /// Each entry has the resolvers of every name server, because hickory would race the servers.
    pool: ResolverPool<Vec<FamilyResolvers>>,
}

/// One resolver per address family setting, because hickory fixes the family when a resolver is
/// built.
struct FamilyResolvers {
    dual_stack: Resolver,
    ipv4: Resolver,
    ipv6: Resolver,
}

impl std::fmt::Debug for SystemResolver {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SystemResolver").field("health", &self.health).finish_non_exhaustive()
    }
}

impl SystemResolver {
    /// Creates a resolver from the host's configuration, recording responses in `health`.
    ///
    /// If there is no configuration, lookups of names outside the hosts file fail with
    /// `agent_fault`.
    pub fn new(health: NameServerHealth) -> Self {
        Self {
            hosts: WatchedFile::new(Path::new(HOSTS_FILE), HostsFile::load),
            resolvers: WatchedFile::new(Path::new(RESOLV_CONF), Resolvers::from_file),
            health,
        }
    }

    /// Creates a resolver that uses the name servers in `config` instead of the host's.
    pub fn with_config(config: ResolverConfig, options: ResolverOpts) -> Self {
        let hosts = match options.use_hosts_file {
            ResolveHosts::Never => WatchedFile::fixed(HostsFile::default(), HostsFile::load),
            _ => WatchedFile::new(Path::new(HOSTS_FILE), HostsFile::load),
        };
        let result = Resolvers::new(ResolvConf { config, options, skips_ipv6: false });
        let resolvers =
            WatchedFile::fixed(result.map_err(|error| error.to_string()), Resolvers::from_file);
        Self { hosts, resolvers, health: NameServerHealth::default() }
    }
}

impl Resolvers {
    fn from_file(file: &Path) -> Result<Self, String> {
        Self::new(ResolvConf::load(file)?).map_err(|error| error.to_string())
    }

    fn new(ResolvConf { config, mut options, skips_ipv6 }: ResolvConf) -> Result<Self, NetError> {
        options.cache_size = 0;
        // `HostsFile` replaces hickory's support, which queries DNS for an entry's other family.
        options.use_hosts_file = ResolveHosts::Never;
        let pool = ResolverPool::new(FamilyResolvers::per_server(&config, &options)?);
        Ok(Self { config, options, skips_ipv6, pool })
    }

    /// Runs [`FamilyResolvers::look_up`] on a resolver that isn't already looking up `name`.
    async fn look_up(&self, name: &str, family: Family) -> Vec<Result<LookupIp, NetError>> {
        let create_resolvers = || FamilyResolvers::per_server(&self.config, &self.options).ok();
        let (resolvers, guard) = self.pool.acquire(name, create_resolvers);
        let query_name = match self.query_name(name) {
            Ok(query_name) => query_name,
            Err(error) => return vec![Err(error)],
        };
        let family = if self.skips_ipv6 && family == Family::Any { Family::Ipv4 } else { family };

        // Only the server that counts is timed, because the others' delays aren't the target's.
        let mut queries = Vec::new();
        for server in resolvers.iter() {
            queries.push(lookup::record(server.look_up(query_name.clone(), family)));
        }
        let Some((results, timing)) = in_order::ask(queries, |(results, _)| worth(results)).await
        else {
            return vec![Err(NetError::NoConnections)];
        };
        if guard.is_some() {
            lookup::adopt(timing);
        }
        results
    }

    /// Returns the name to query, following the same rules as other processes on the host.
    ///
    /// The search list applies to names with fewer than `ndots` dots, such as Kubernetes service
    /// names. Other names are treated as fully qualified, so that a missing target isn't found in
    /// another domain.
    fn query_name(&self, name: &str) -> Result<Name, NetError> {
        let labels = name.strip_suffix('.').unwrap_or(name);
        // Build the name from raw labels, because many names contain underscores.
        let mut query_name = Name::from_labels(labels.split('.').map(str::as_bytes))?;
        let dots = labels.matches('.').count();
        query_name.set_fqdn(name.ends_with('.') || dots >= self.options.ndots.max(1));
        Ok(query_name)
    }

    /// Returns `true` if any name server responds to a query for the root NS records, which it
    /// can do without an upstream server. Concurrent test queries may be deduplicated.
    async fn send_test_query(&self) -> bool {
        let resolvers = self.pool.shared_resolver();
        let mut queries = FuturesUnordered::new();
        for server in resolvers.iter() {
            queries.push(server.dual_stack.lookup(Name::root(), RecordType::NS));
        }
        while let Some(result) = queries.next().await {
            if result.err().is_none_or(|error| response_code(&error) == Some(ResponseCode::NoError))
            {
                return true;
            }
        }
        false
    }
}

/// Judges one server's responses for all address families together.
fn worth(results: &[Result<LookupIp, NetError>]) -> Worth {
    let code = |result: &Result<_, _>| response_code(result.as_ref().err()?);
    if results.iter().any(Result::is_ok) {
        Worth::Records
    } else if results.iter().all(|result| result.as_ref().is_err_and(is_referral)) {
        Worth::Failure
    } else if results.iter().all(|result| code(result).is_some_and(is_valid_response)) {
        Worth::Negative
    } else if results.iter().all(|result| code(result).is_some()) {
        Worth::Failure
    } else {
        Worth::NoResponse
    }
}

/// Returns `true` for the empty response of a server that doesn't recurse. hickory drops the flags
/// that mark it, but a real negative answer has an SOA record.
fn is_referral(error: &NetError) -> bool {
    let NetError::Dns(DnsError::NoRecordsFound(response)) = error else { return false };
    response.response_code == ResponseCode::NoError && response.soa.is_none()
}

impl FamilyResolvers {
    fn per_server(config: &ResolverConfig, options: &ResolverOpts) -> Result<Vec<Self>, NetError> {
        let mut resolvers = Vec::new();
        for server in config.name_servers() {
            let mut config = config.clone();
            config.name_servers = vec![server.clone()];
            resolvers.push(Self::new(&config, options)?);
        }
        Ok(resolvers)
    }

    fn new(config: &ResolverConfig, options: &ResolverOpts) -> Result<Self, NetError> {
        let build_resolver = |strategy| {
            let provider = TimingProvider::default();
            let mut builder = Resolver::builder_with_config(config.clone(), provider);
            *builder.options_mut() = options.clone();
            builder.options_mut().ip_strategy = strategy;
            builder.build()
        };
        Ok(Self {
            dual_stack: build_resolver(LookupIpStrategy::Ipv6AndIpv4)?,
            ipv4: build_resolver(LookupIpStrategy::Ipv4Only)?,
            ipv6: build_resolver(LookupIpStrategy::Ipv6Only)?,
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
                let ipv6 = pin!(self.ipv6.lookup_ip(name.clone()));
                let ipv4 = pin!(self.ipv4.lookup_ip(name));
                match select(ipv6, ipv4).await {
                    Either::Left((ipv6, ipv4)) => vec![ipv6, ipv4.await],
                    Either::Right((ipv4 @ Err(_), ipv6)) => vec![ipv6.await, ipv4],
                    Either::Right((ipv4, ipv6)) => {
                        let ipv6 = tokio::time::timeout(IPV6_LOOKUP_PATIENCE, ipv6).await;
                        vec![ipv6.unwrap_or(Err(NetError::Timeout)), ipv4]
                    }
                }
            }
            Family::Any => vec![self.dual_stack.lookup_ip(name).await],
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
            if let Some(result) = self.hosts.current().resolve(name, family) {
                return result;
            }

            let resolvers = self.resolvers.current();
            let resolvers = resolvers.as_ref().as_ref().map_err(|error| {
                let message =
                    format!("the agent's host has no usable resolver configuration: {error}");
                Failure::unsupported(Reason::AgentFault, message)
            })?;

            let started_ms = clock::boot_ms();
            let lookup = resolvers.look_up(name, family);
            let results =
                self.health.run_with_health_check(lookup, resolvers.send_test_query()).await;
            let has_valid_response = results.iter().any(|result| match result {
                Ok(_) => true,
                Err(error) => response_code(error).is_some_and(is_valid_response),
            });
            if has_valid_response && !is_resolved_locally(name) {
                self.health.record_response();
            }

            let mut addresses = Vec::new();
            let mut failure = None;
            for result in results {
                match result {
                    Ok(ips) => addresses.extend(ips.iter()),
                    Err(NetError::Timeout) if self.is_unresponsive(started_ms) => {
                        failure = Some(most_informative_failure(
                            failure,
                            own_servers::unresponsive_failure(),
                        ));
                    }
                    Err(error) => {
                        failure = Some(most_informative_failure(
                            failure,
                            classify_error(name, family, &error),
                        ))
                    }
                }
            }

            match failure {
                _ if !addresses.is_empty() => Ok(addresses),
                Some(failure) if may_be_resolver_failure(failure.reason) => {
                    let is_healthy = self.health.check_health(resolvers.send_test_query()).await;
                    Err(if is_healthy { failure } else { own_servers::unhealthy_failure() })
                }
                Some(failure) => Err(failure),
                None => Err(no_address_failure(name, family)),
            }
        })
    }

    fn is_unresponsive(&self, started_ms: i64) -> bool {
        self.health.is_stale(started_ms)
    }
}

/// Returns `true` if the failure could be caused by the host's name servers rather than by the
/// domain being resolved.
fn may_be_resolver_failure(reason: Reason) -> bool {
    matches!(reason, Reason::DnsServfail | Reason::DnsRefused)
}

/// Returns `true` if the response code shows that the server is working.
fn is_valid_response(code: ResponseCode) -> bool {
    matches!(code, ResponseCode::NoError | ResponseCode::NXDomain)
}

/// Returns the response code if `error` represents a response without records.
fn response_code(error: &NetError) -> Option<ResponseCode> {
    match error {
        NetError::Dns(DnsError::ResponseCode(code)) => Some(*code),
        NetError::Dns(DnsError::NoRecordsFound(no_records)) => Some(no_records.response_code),
        _ => None,
    }
}

/// Returns `true` if hickory resolves `name` without querying a server (RFC 6761, RFC 7686).
fn is_resolved_locally(name: &str) -> bool {
    let name = name.strip_suffix('.').unwrap_or(name);
    let tld = name.rsplit('.').next().unwrap_or(name);
    ["localhost", "invalid", "onion"].iter().any(|zone| tld.eq_ignore_ascii_case(zone))
}

/// Returns the more informative of two failures. A missing name or address is inconclusive if the
/// lookup for the other address family failed for a different reason.
fn most_informative_failure(previous: Option<Failure>, current: Failure) -> Failure {
    let priority = |failure: &Failure| match failure.reason {
        Reason::DnsNoAddress => 0,
        Reason::DnsNxdomain => 1,
        _ if failure.outcome == Outcome::Fail => 2,
        _ => 3,
    };
    match previous {
        Some(previous) if priority(&previous) >= priority(&current) => previous,
        _ => current,
    }
}

fn no_address_failure(name: &str, family: Family) -> Failure {
    let record = match family {
        Family::Any => "A or AAAA",
        Family::Ipv4 => "A",
        Family::Ipv6 => "AAAA",
    };
    Failure::target(Reason::DnsNoAddress, format!("{name} has no {record} record"))
}

/// Converts a resolver error for `name` to a check failure.
fn classify_error(name: &str, family: Family, error: &NetError) -> Failure {
    if let Some(code) = response_code(error) {
        return classify_response_code(name, family, code);
    }
    match error {
        NetError::Timeout => {
            Failure::target(Reason::DnsTimeout, format!("DNS lookup for {name} timed out"))
        }
        // The resolver only contacts the host's name servers, so an I/O error isn't a target
        // failure.
        NetError::Io(error) => {
            Failure::from_local_error(error).unwrap_or_else(|| unreachable_failure(error))
        }
        NetError::NoConnections => unreachable_failure(error),
        NetError::Busy => {
            Failure::unsupported(Reason::AgentFault, "the agent's resolver is overloaded")
        }
        error => generic_failure(name, error),
    }
}

fn classify_response_code(name: &str, family: Family, code: ResponseCode) -> Failure {
    match code {
        ResponseCode::NoError => no_address_failure(name, family),
        ResponseCode::NXDomain => {
            Failure::target(Reason::DnsNxdomain, format!("{name} does not exist (NXDOMAIN)"))
        }
        ResponseCode::ServFail => {
            Failure::target(Reason::DnsServfail, format!("DNS lookup for {name} failed (SERVFAIL)"))
        }
        ResponseCode::Refused => {
            Failure::target(Reason::DnsRefused, format!("DNS lookup for {name} failed (REFUSED)"))
        }
        code => generic_failure(name, &code),
    }
}

fn unreachable_failure(error: &dyn std::fmt::Display) -> Failure {
    let message = format!("the agent's DNS resolvers are unreachable: {error}");
    Failure::unsupported(Reason::AgentFault, message)
}

fn generic_failure(name: &str, error: &dyn std::fmt::Display) -> Failure {
    Failure::target(Reason::DnsError, format!("{name} could not be resolved: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use hickory_resolver::net::NoRecords;
    use hickory_resolver::proto::op::Query;
    use std::sync::Arc;

    #[test]
    fn most_informative_lookup_failure_is_reported() {
        let target_failure = |reason| Failure::target(reason, "x");
        let agent_failure = Failure::unsupported(Reason::AgentFault, "x");
        let failures_by_priority = [
            target_failure(Reason::DnsNoAddress),
            target_failure(Reason::DnsNxdomain),
            target_failure(Reason::DnsServfail),
            agent_failure,
        ];
        for pair in failures_by_priority.windows(2) {
            let [lower, higher] = pair else { panic!("pairs") };
            assert_eq!(most_informative_failure(Some(lower.clone()), higher.clone()), *higher);
            assert_eq!(most_informative_failure(Some(higher.clone()), lower.clone()), *higher);
        }
        let first = target_failure(Reason::DnsServfail);
        let second = target_failure(Reason::DnsTimeout);
        assert_eq!(most_informative_failure(Some(first.clone()), second), first);
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn metadata_address_is_allowed_as_system_name_server() {
        let dir = tempfile::tempdir().expect("a folder");
        let file = dir.path().join("resolv.conf");
        std::fs::write(&file, "nameserver 169.254.169.254\n").expect("written");
        let resolvers = Resolvers::from_file(&file).expect("a configuration");
        let servers = resolvers.config.name_servers().iter().map(|server| server.ip.to_string());
        assert_eq!(servers.collect::<Vec<_>>(), ["169.254.169.254"]);
    }

    #[test]
    fn special_use_names_are_resolved_locally() {
        for name in ["a.invalid.", "x.onion", "LOCALHOST", "a.localhost."] {
            assert!(is_resolved_locally(name), "{name}");
        }
        for name in ["invalid.example.", "a.test.", "onions"] {
            assert!(!is_resolved_locally(name), "{name}");
        }
    }

    #[test]
    fn resolver_errors_map_to_failure_reasons() {
        let no_records =
            |code| NetError::Dns(DnsError::NoRecordsFound(NoRecords::new(Query::new(), code)));
        let io_error = |errno: rustix::io::Errno| NetError::Io(Arc::new(errno.into()));
        for (error, outcome, reason) in [
            (no_records(ResponseCode::NXDomain), Outcome::Fail, Reason::DnsNxdomain),
            (no_records(ResponseCode::NoError), Outcome::Fail, Reason::DnsNoAddress),
            (no_records(ResponseCode::ServFail), Outcome::Fail, Reason::DnsServfail),
            (
                DnsError::ResponseCode(ResponseCode::Refused).into(),
                Outcome::Fail,
                Reason::DnsRefused,
            ),
            (DnsError::ResponseCode(ResponseCode::NotImp).into(), Outcome::Fail, Reason::DnsError),
            (NetError::Timeout, Outcome::Fail, Reason::DnsTimeout),
            (NetError::NoConnections, Outcome::Unsupported, Reason::AgentFault),
            (NetError::Busy, Outcome::Unsupported, Reason::AgentFault),
            (io_error(rustix::io::Errno::MFILE), Outcome::Unsupported, Reason::AgentFault),
            (io_error(rustix::io::Errno::CONNREFUSED), Outcome::Unsupported, Reason::AgentFault),
        ] {
            let failure = classify_error("a.example", Family::Any, &error);
            assert_eq!((failure.outcome, failure.reason), (outcome, reason), "{error:?}");
        }
    }
}

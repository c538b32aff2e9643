//! Applies a monitor's `network` section to determine which addresses a check may use.
//!
//! TCP probes use this module through [`super::dial`], and other probes call [`Route::resolve`].
//! Every address of a name is checked against the egress policy before filtering by family, so a
//! name with both public and internal addresses is always rejected.

use super::ProbeContext;
use super::deadline::{Deadline, Phase};
use super::dial::{add, since};
use super::failure::Failure;
use super::{lookup, own_servers};
use crate::clock;
use hyperverge_protocol::egress::{EgressViolation, Destination, EgressPolicy};
use hyperverge_protocol::failure::FailureMessage;
use hyperverge_protocol::monitor::{Family, NetworkOptions};
use hyperverge_protocol::outcome::{Observation, Reason};
use std::borrow::Cow;
use std::net::IpAddr;

/// Determines how a host is resolved: the address family, and any fixed addresses that replace a
/// DNS lookup.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Route {
    family: Family,
    addresses: Vec<IpAddr>,
    /// Whether this is the route to the `[egress]` proxy, which is exempt from egress restrictions.
    is_own: bool,
}

impl Route {
    /// Creates the route to a monitor's target.
    pub fn new(options: &NetworkOptions) -> Self {
        Self { family: options.family, addresses: options.addresses.clone(), is_own: false }
    }

    /// Returns the route for another host, such as a proxy or redirect target, which never uses
    /// fixed addresses.
    pub fn elsewhere(&self) -> Self {
        Self { family: self.family, ..Self::default() }
    }

    /// Creates the route to the agent's `[egress]` proxy.
    pub fn to_own_proxy() -> Self {
        Self { is_own: true, ..Self::default() }
    }

    /// Returns the addresses configured in place of a DNS lookup.
    pub(super) fn fixed_addresses(&self) -> &[IpAddr] {
        &self.addresses
    }

    /// Returns the egress policy that applies to this route.
    pub(super) fn policy<'c>(&self, context: &'c ProbeContext) -> &'c EgressPolicy {
        if self.is_own { &context.0.everywhere } else { &context.0.egress }
    }

    /// Like [`Self::resolve`], but also checks that connections to `port` are allowed.
    pub async fn addresses_for<'a>(
        &'a self,
        context: &ProbeContext,
        (destination, port): (&'a Destination, u16),
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<Cow<'a, [IpAddr]>, Failure> {
        if !self.is_own {
            context.judge_port(port)?;
        }
        self.addresses(context, destination, deadline, seen).await
    }

    /// Returns a non-empty list of the addresses to try, in order of preference.
    ///
    /// Every address must pass the egress policy, and only addresses of the wrong family are
    /// filtered out. Failures are marked as having occurred before the target was reached.
    pub async fn addresses<'a>(
        &'a self,
        context: &ProbeContext,
        destination: &'a Destination,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<Cow<'a, [IpAddr]>, Failure> {
        let found = self.find(context, destination, deadline, seen).await;
        found.map_err(Failure::before_target)
    }

    async fn find<'a>(
        &'a self,
        context: &ProbeContext,
        destination: &'a Destination,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<Cow<'a, [IpAddr]>, Failure> {
        let (shown, all) = match destination {
            _ if !self.addresses.is_empty() => ("the target", Cow::from(&self.addresses)),
            Destination::Addresses(addresses) => ("the target", Cow::from(addresses)),
            Destination::Name(name) => {
                let began = clock::monotonic();
                let looking =
                    Box::pin(lookup::timed(context.0.resolver.resolve(name, self.family)));
                let looked_up = deadline.within(Phase::Resolve, looking).await;
                let took = since(began);

                // Record only the name servers' response time, if known. For a failed lookup,
                // record the full elapsed time.
                let theirs = match &looked_up {
                    Ok((Ok(_), theirs)) => theirs.map(|theirs| theirs.min(took)),
                    _ => None,
                };
                add(&mut seen.phases.resolve, theirs.unwrap_or(took));

                let looked_up = looked_up.map(|(found, _)| found).map_err(|struck| {
                    let took_ms = i64::try_from(took.as_millis()).unwrap_or(i64::MAX);
                    match context.0.resolver.is_silent(clock::boot_ms() - took_ms) {
                        true => own_servers::silent(),
                        false => struck,
                    }
                });
                (name.as_str(), Cow::from(looked_up??))
            }
        };

        let looked_up = match destination {
            Destination::Name(name) if self.addresses.is_empty() => Some(name.as_str()),
            _ => None,
        };
        self.policy(context).check_addresses(&all).map_err(|rule| refused(looked_up, &rule))?;

        let kept = self.of_family(all);
        if kept.is_empty() {
            let family = match self.family {
                Family::Any => "usable",
                Family::Ipv4 => "IPv4",
                Family::Ipv6 => "IPv6",
            };
            let message = format!("{shown} has no {family} address");
            return Err(Failure::target(Reason::DnsNoAddress, message));
        }
        Ok(kept)
    }

    fn of_family<'a>(&self, addresses: Cow<'a, [IpAddr]>) -> Cow<'a, [IpAddr]> {
        if addresses.iter().all(|address| self.family.allows(*address)) {
            return addresses;
        }
        let kept = addresses.iter().copied().filter(|address| self.family.allows(*address));
        Cow::from(kept.collect::<Vec<_>>())
    }
}

/// Returns the failure for a destination denied by the egress policy. Resolved addresses are
/// omitted, so that a monitor's author can't learn about the agent's network.
fn refused(looked_up: Option<&str>, rule: &EgressViolation) -> Failure {
    match looked_up {
        Some(name) => refused_name(name, rule),
        None => Failure::policy(Reason::PolicyAddress, rule),
    }
}

/// Returns the failure for a name that resolves to a denied address. The address appears only in
/// the log (see [`denied_failure`]).
pub(super) fn refused_name(name: &str, rule: &EgressViolation) -> Failure {
    tracing::debug!(name, %rule, "a check is refused by the egress policy");
    let message =
        format!("{name} resolves to an address that this agent's host does not allow ([egress])");
    let message = FailureMessage::from(message).with_blocked_destination(name);
    Failure::policy(Reason::PolicyAddress, message)
}

#[cfg(test)]
mod tests {
    use super::super::failure::Failure;
    use super::super::resolve::Resolve;
    use super::super::{ProbeContext, ProbeSettings};
    use super::*;
    use futures_util::future::BoxFuture;
    use hyperverge_protocol::duration::Span;
    use hyperverge_protocol::outcome::Outcome;
    use std::pin::pin;
    use std::sync::Arc;

    const METADATA: &str = "169.254.169.254";

    fn metadata() -> Vec<IpAddr> {
        vec![METADATA.parse().expect("an address")]
    }

    /// Resolves every name to the cloud metadata address.
    #[derive(Debug)]
    struct Rebinding;

    impl Resolve for Rebinding {
        fn resolve<'a>(
            &'a self,
            _: &'a str,
            _: Family,
        ) -> BoxFuture<'a, Result<Vec<IpAddr>, Failure>> {
            Box::pin(std::future::ready(Ok(metadata())))
        }
    }

    #[tokio::test]
    async fn no_route_leads_to_a_metadata_service() {
        let everywhere = ["0.0.0.0/0", "::/0"].map(|network| network.parse().expect("a network"));
        let context = ProbeContext::new(ProbeSettings {
            egress: EgressPolicy { allow: everywhere.to_vec() },
            resolver: Some(Arc::new(Rebinding)),
            ..ProbeSettings::default()
        })
        .expect("a context");
        let options = NetworkOptions { addresses: metadata(), ..NetworkOptions::default() };
        let name = Destination::Name("shop.test".to_owned());
        let timeout = Span::from_secs(10);
        let end = clock::monotonic() + timeout.0;
        let timer = pin!(tokio::time::sleep_until(tokio::time::Instant::from_std(end)));
        let mut deadline = Deadline::new(end, timeout, timer);

        for (whose, route) in [
            ("the target", Route::default()),
            ("a proxy, a redirect or dns.server", Route::default().elsewhere()),
            ("network.addresses", Route::new(&options)),
        ] {
            let mut seen = Observation::new(Outcome::Ok, None, "");
            let refused = route.addresses(&context, &name, &mut deadline, &mut seen).await;
            let refused = refused.expect_err(whose);
            assert_eq!(refused.reason, Reason::PolicyAddress, "{whose}: {refused:?}");
        }
    }
}

//! `network.each_address`: checks all of a target's IP addresses concurrently.

use super::deadline::timed;
use super::dial::{add, since};
use super::failure::Failure;
use super::route::Route;
use super::{CheckId, Prepared, ProbeContext};
use crate::clock;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use hyperverge_agent_core::judge::merge_address_results;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::egress::{Destination, parse_endpoint};
use hyperverge_protocol::limits::MAX_ADDRESSES;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Observation, Reason};
use std::net::IpAddr;
use std::time::Duration;

/// Checks each of the target's addresses, and merges the results.
///
/// If there are more than [`MAX_ADDRESSES`], only the lowest are checked, so that successive checks are
/// comparable.
pub(super) async fn run(
    context: &ProbeContext,
    spec: &MonitorSpec,
    check: &CheckId<'_>,
) -> Observation {
    let (began, mut addresses) = (clock::monotonic(), Vec::new());
    let lookup = timed!(spec.timeout(), |deadline, seen| {
        async {
            let (route, destination) = (Route::new(&spec.network), destination(context, spec)?);
            let found = route.addresses(context, &destination, &mut deadline, &mut seen).await?;
            addresses.extend_from_slice(&found);
            Ok(())
        }
        .await
    });
    let mut seen = lookup.seen;
    if let Err(failure) = lookup.judged {
        failure.end(&mut seen);
        return seen;
    }

    addresses.sort_unstable();
    addresses.dedup();
    addresses.truncate(MAX_ADDRESSES);

    let lookup_ms = u64::try_from(since(began).as_millis()).unwrap_or(u64::MAX);
    let left = Span(spec.timeout().0.saturating_sub(Duration::from_millis(lookup_ms)));
    let at = |address: IpAddr| {
        let mut one = MonitorSpec { timeout: Some(left), ..spec.clone() };
        (one.network.each_address, one.network.addresses) = (false, vec![address]);
        async move { (address, Prepared::new(context, &one).run_once(context, check).await) }
    };
    let checks: FuturesUnordered<_> = addresses.into_iter().map(at).collect();

    let mut whole = merge_address_results(checks.collect().await);
    add(&mut whole.phases.resolve, seen.phases.resolve);
    whole
}

fn destination(context: &ProbeContext, spec: &MonitorSpec) -> Result<Destination, Failure> {
    if !spec.network.addresses.is_empty() {
        return Ok(Destination::Addresses(spec.network.addresses.clone()));
    }
    let unreadable = |rule: String| Failure::unsupported(Reason::UnsupportedSpec, rule);
    let host = parse_endpoint(&spec.connection_host()).map_err(|rule| unreadable(rule.to_string()))?;
    let allowed = context.0.egress.check_url_host(&host.url);
    allowed.map_err(|rule| Failure::policy(Reason::PolicyAddress, &rule))
}

//! Groups Postman requests into monitors. Requests that pass values to each other become one flow,
//! and the rest become individual monitors.

use super::request::Request;
use crate::draft::Draft;
use crate::effects;
use crate::imported::free_title;
use crate::name::UniqueNames;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::limits::MAX_NAME_BYTES;
use hyperverge_protocol::monitor::{Kind, Method};
use hyperverge_protocol::probes::flow::MAX_FLOW_STEPS;
use std::collections::{BTreeMap, BTreeSet};

/// Timeout for imported flows, since Postman doesn't define one.
const FLOW_TIMEOUT: Span = Span::from_secs(30);

/// Builds the monitors, each paired with the request that it is named after.
pub(super) fn monitors(
    requests: &[Request],
    all_methods: bool,
) -> impl Iterator<Item = (&Request, Result<Draft, String>)> {
    chains(requests).into_iter().map(move |(main, chain)| {
        let members: Vec<&Request> = chain.iter().map(|at| &requests[*at]).collect();
        let mut draft = match members[..] {
            [only] => Ok(single(only)),
            _ if members.len() > MAX_FLOW_STEPS => Err(format!("it needs values of more than {} other requests", MAX_FLOW_STEPS - 1)),
            _ => Ok(flow(requests, &chain)),
        };

        if let Ok(draft) = &mut draft {
            for Request { draft: own, .. } in &members {
                draft.secrets.extend(own.secrets.clone());
                draft.notes.extend(&own.notes);
                draft.left_out.extend(own.left_out.clone());
            }
            draft.spec.title = free_title(&requests[main].title);
            if let Some(why) = members.iter().find_map(|one| change(one)).filter(|_| !all_methods) {
                draft.spec.enabled = false;
                draft.warnings.push(format!("it is paused, because each check would {why}. Add --all-methods, or enable it in its file"));
            }
        }
        (&requests[main], draft)
    })
}

/// Groups the indices of requests that depend on each other, keyed by the index of the request that
/// the group is named after.
fn chains(requests: &[Request]) -> BTreeMap<usize, BTreeSet<usize>> {
    let mut leaders: Vec<usize> = (0..requests.len()).collect();
    let leader = |leaders: &mut [usize], mut at: usize| {
        while leaders[at] != at {
            leaders[at] = leaders[leaders[at]];
            at = leaders[at];
        }
        at
    };
    for (at, request) in requests.iter().enumerate() {
        for (source, _) in &request.uses {
            let (one, other) = (leader(&mut leaders, at), leader(&mut leaders, *source));
            leaders[one.max(other)] = one.min(other);
        }
    }

    let mut chains = BTreeMap::<usize, BTreeSet<usize>>::new();
    for at in 0..requests.len() {
        chains.entry(leader(&mut leaders, at)).or_default().insert(at);
    }

    // Split any chain that is too long for one flow into a flow for each request that nothing else
    // depends on.
    let long: Vec<usize> = chains
        .extract_if(.., |_, chain| chain.len() > MAX_FLOW_STEPS)
        .flat_map(|(_, chain)| chain)
        .collect();
    let sources: BTreeSet<usize> =
        requests.iter().flat_map(|one| &one.uses).map(|(at, _)| *at).collect();
    chains.extend(
        long.into_iter()
            .filter(|at| !sources.contains(at))
            .map(|at| (at, with_sources(requests, at))),
    );
    chains
}

/// Returns a request and its transitive dependencies, stopping once they exceed a flow's step
/// limit.
fn with_sources(requests: &[Request], last: usize) -> BTreeSet<usize> {
    let mut chain = BTreeSet::new();
    let mut stack = vec![last];
    while chain.len() <= MAX_FLOW_STEPS
        && let Some(index) = stack.pop()
    {
        if chain.insert(index) {
            stack.extend(requests[index].uses.iter().map(|(source, _)| source));
        }
    }
    chain
}

/// Describes a request's likely side effect, or returns `None` if it appears to be read-only.
fn change(Request { step, .. }: &Request) -> Option<String> {
    if !matches!(step.method, Method::Get | Method::Head) {
        return Some(format!("send a {}", step.method.as_str()));
    }
    let path = step.url.as_deref()?.splitn(4, '/').nth(3)?;
    effects::in_path(path).map(|verb| format!("seem to {verb} something"))
}

fn single(Request { step, draft: own, .. }: &Request) -> Draft {
    let mut draft = Draft::of(own.spec.clone());
    let (spec, step) = (&mut draft.spec, step.clone());
    spec.http.placeholders = step.placeholders().next().is_some();
    spec.http.body = if spec.http.graphql.is_none() { step.body } else { None };
    (spec.http.method, spec.http.headers, spec.http.auth) = (step.method, step.headers, step.auth);
    (spec.target, spec.expect.status, spec.assert) =
        (step.url.unwrap_or_default(), step.status, step.assert);
    draft
}

fn flow(requests: &[Request], chain: &BTreeSet<usize>) -> Draft {
    let used: BTreeSet<&(usize, String)> =
        chain.iter().flat_map(|at| &requests[*at].uses).collect();
    let first = chain.first().and_then(|at| requests[*at].step.url.as_deref()).unwrap_or_default();
    let origin = first.split_inclusive('/').take(3).collect::<String>();
    let origin = origin.split('?').next().unwrap_or_default().trim_end_matches('/');
    let (mut draft, mut names) = (Draft::new(Kind::Flow, origin), UniqueNames::default());
    draft.spec.timeout = Some(FLOW_TIMEOUT);

    for &at in chain {
        let Request { step, draft: own, uses, .. } = &requests[at];
        let mut step = step.clone();
        let name = step.name.replace(char::is_control, " ");
        step.name = names.add(&name[..name.floor_char_boundary(MAX_NAME_BYTES - 3)], ' ');
        step.take.retain(|name, _| used.contains(&(at, name.clone())));

        let path = step
            .url
            .as_deref()
            .and_then(|url| url.strip_prefix(origin))
            .filter(|it| it.starts_with('/'));
        if let Some(path) = path.map(str::to_owned) {
            (step.path, step.url) = (path, None);
        }

        step.cleanup =
            step.method == Method::Delete && !uses.is_empty() && chain.last() == Some(&at);
        step.warn.schema.clone_from(&own.spec.expect.schema);
        if own.spec.http.redirects == 0
            && step.status.iter().any(|it| !(300..400).contains(&it.first))
        {
            draft.leave_out(format!(
                "that {} follows no redirect: a step does, unless it expects one",
                step.name
            ));
        }
        draft.spec.http.verify &= own.spec.http.verify;
        draft.spec.flow.steps.push(step);
    }
    draft
}

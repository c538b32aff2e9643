//! Makes a monitor of each request, and a flow of the requests that pass values on.

use super::request::Request;
use crate::draft::Draft;
use crate::effects;
use crate::imported::free_title;
use crate::name::UniqueNames;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::limits::NAME_BYTES;
use hyperverge_protocol::monitor::{Kind, Method};
use hyperverge_protocol::probes::flow::STEPS;
use std::collections::{BTreeMap, BTreeSet};

/// The timeout of a flow. Postman has none.
const FLOW_TIMEOUT: Span = Span::from_secs(30);

/// Each monitor, with the request that names it.
pub(super) fn monitors(
    requests: &[Request],
    all_methods: bool,
) -> impl Iterator<Item = (&Request, Result<Draft, String>)> {
    chains(requests).into_iter().map(move |(main, chain)| {
        let members: Vec<&Request> = chain.iter().map(|at| &requests[*at]).collect();
        let mut draft = match members[..] {
            [only] => Ok(single(only)),
            _ if members.len() > STEPS => Err(format!("it needs values of more than {} other requests", STEPS - 1)),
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

/// The positions of the requests that belong together, by that of the one that names them.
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
    // A chain that is too long for one flow gives a flow for each of its last requests.
    let long: Vec<usize> = chains
        .extract_if(.., |_, chain| chain.len() > STEPS)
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

/// A request and all that it needs, as far as a flow could hold them.
fn with_sources(requests: &[Request], last: usize) -> BTreeSet<usize> {
    let (mut chain, mut open) = (BTreeSet::new(), vec![last]);
    while let Some(at) = open.pop().filter(|_| chain.len() <= STEPS) {
        if chain.insert(at) {
            open.extend(requests[at].uses.iter().map(|(source, _)| source));
        }
    }
    chain
}

/// What a request does besides reading.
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
    spec.http.body = step.body.filter(|_| spec.http.graphql.is_none());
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
        step.name = names.add(&name[..name.floor_char_boundary(NAME_BYTES - 3)], ' ');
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

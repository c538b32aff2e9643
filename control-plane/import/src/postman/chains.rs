//! Builds a monitor for each Postman request. A request that needs values from earlier requests
//! becomes a flow, which contains only the requests that supply those values.

use super::approvals::WriteApproval;
use super::request::ConvertedRequest;
use super::script::{IS_JSON_ASSERTION, JSON_EXPR};
use super::variables::{flow_variable_name, is_credential_name};
use crate::draft::Draft;
use crate::imported::{ImportOutput, display_title};
use crate::name::UniqueNames;
use crate::report::{Effect, Finding};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::limits::MAX_NAME_BYTES;
use hyperverge_protocol::monitor::{Kind, Method};
use hyperverge_protocol::probes::flow::MAX_FLOW_STEPS;
use std::collections::{BTreeMap, BTreeSet};

/// Timeout for imported flows, since Postman doesn't define one.
const FLOW_TIMEOUT: Span = Span::from_secs(30);

/// Flow steps have no `graphql` option, so they check for errors with an assertion.
const NO_GRAPHQL_ERRORS: &str = "!has(response.json().errors) || response.json().errors == null || size(response.json().errors) == 0";

/// The indices of a monitor's requests.
type Chain = BTreeSet<usize>;

pub(super) struct MonitorBuilder<'a> {
    pub(super) requests: &'a [ConvertedRequest],
    /// The labels of the writes that the user allowed.
    pub(super) allowed_writes: BTreeSet<&'a str>,
    pub(super) prefix: &'a str,
}

impl MonitorBuilder<'_> {
    pub(super) fn add_monitors(&self, output: &mut ImportOutput) {
        let cleanups = self.find_cleanups();
        let mut complete_chains = BTreeSet::new();
        for (index, request) in self.requests.iter().enumerate() {
            let mut chain = with_dependencies(self.requests, index);
            let cleanup_steps: Chain =
                chain.iter().filter_map(|member| cleanups.get(member).copied()).collect();
            chain.extend(&cleanup_steps);
            if chain.len() > MAX_FLOW_STEPS {
                output.skip(
                    &request.label,
                    format!(
                        "the request depends on more than {} other requests",
                        MAX_FLOW_STEPS - 1
                    ),
                );
            } else if complete_chains.insert(chain.clone()) || !request.test_findings.is_empty() {
                // A read that follows the deletion, for example to expect a 404, must stay after it.
                let cleanup_steps = cleanup_steps.range(index..).copied().collect();
                self.add_monitor(request, &chain, &cleanup_steps, output);
            }
        }

        let used_requests: Chain = complete_chains.into_iter().flatten().collect();
        output.approved_writes = used_requests
            .into_iter()
            .map(|index| &self.requests[index])
            .filter(|request| request.is_write() && !self.is_blocked(request))
            .map(WriteApproval::new)
            .collect();
    }

    fn is_blocked(&self, request: &ConvertedRequest) -> bool {
        request.is_write() && !self.allowed_writes.contains(request.label.as_str())
    }

    /// Maps each POST to an allowed DELETE of the resource that it creates, so that checks don't
    /// accumulate resources.
    fn find_cleanups(&self) -> BTreeMap<usize, usize> {
        let mut cleanups = BTreeMap::new();
        for (index, request) in self.requests.iter().enumerate() {
            let is_usable = request.step.method == Method::Delete
                && !self.is_blocked(request)
                && request.step.status.iter().any(|range| range.first < 300);
            for dependency in request.dependencies.iter().filter(|_| is_usable) {
                let creator = &self.requests[dependency.source];
                let resource_url = format!(
                    "{}/{{{{{}}}}}",
                    without_query(creator.url()),
                    flow_variable_name(&dependency.variable)
                );
                let available = with_dependencies(self.requests, dependency.source);
                if creator.step.method == Method::Post
                    && without_query(request.url()) == resource_url
                    && request.dependencies.iter().all(|other| available.contains(&other.source))
                {
                    cleanups.entry(dependency.source).or_insert(index);
                }
            }
        }
        cleanups
    }

    fn add_monitor(
        &self,
        request: &ConvertedRequest,
        chain: &Chain,
        cleanup_steps: &Chain,
        output: &mut ImportOutput,
    ) {
        let members: Vec<&ConvertedRequest> =
            chain.iter().map(|index| &self.requests[*index]).collect();
        // Only flow steps can send a body with GET or HEAD.
        let has_unusual_body = request.step.body.is_some()
            && matches!(request.step.method, Method::Get | Method::Head);
        let mut draft = if members.len() == 1 && !has_unusual_body {
            build_http_monitor(request)
        } else {
            build_flow_monitor(self.requests, chain, cleanup_steps)
        };
        draft.spec.title = display_title(&request.title);
        draft.spec.labels.insert("api".to_owned(), self.prefix.to_owned());
        members.iter().for_each(|member| merge_request_draft(&mut draft, &member.draft));

        let mut findings = self.collect_findings(request, &members);
        for finding in &findings {
            let reason = match finding.effect {
                Effect::Paused => finding.cause.clone(),
                Effect::BlockedWrite => format!("`{}` into a read-only check", finding.cause),
                _ => continue,
            };
            draft.spec.enabled = false;
            draft.pause_reasons.insert(reason);
        }
        findings.retain(|finding| {
            finding.effect != Effect::MissingValue
                || !(draft.spec.enabled || draft.missing_values.contains(&finding.cause))
        });
        output.add_named_monitor(&request.name, &request.label, Ok(draft));
        for finding in findings {
            output.report(Finding { entry: request.label.clone(), ..finding });
        }
    }

    fn collect_findings(
        &self,
        request: &ConvertedRequest,
        members: &[&ConvertedRequest],
    ) -> Vec<Finding> {
        let mut findings = request.test_findings.clone();
        let mut wanted_values = BTreeSet::new();
        for member in members {
            findings.extend(member.request_findings.iter().cloned());
            wanted_values.extend(&member.wanted_values);
            if member.is_write() {
                let effect = if self.is_blocked(member) {
                    Effect::BlockedWrite
                } else {
                    Effect::AllowedWrite
                };
                let detail = Some(member.method_and_path());
                findings.push(Finding {
                    detail,
                    ..Finding::new(effect, &request.label, &member.label)
                });
            }
        }

        // With the ID of an existing resource, a read doesn't have to create one.
        for dependency in request.dependencies.iter().filter(|_| !request.is_write()) {
            if self.is_blocked(&self.requests[dependency.source])
                && !is_credential_name(&dependency.variable)
            {
                wanted_values.insert(&dependency.variable);
            }
        }
        findings.extend(
            wanted_values
                .into_iter()
                .map(|name| Finding::new(Effect::MissingValue, &request.label, name)),
        );
        findings
    }
}

fn without_query(url: &str) -> &str {
    url.split('?').next().unwrap_or_default().trim_end_matches('/')
}

fn merge_request_draft(monitor: &mut Draft, request: &Draft) {
    monitor.secrets.extend(request.secrets.clone());
    monitor.key_names.extend(request.key_names.iter().cloned());
    monitor.credential_values.extend(request.credential_values.iter().cloned());
    monitor.notes.extend(&request.notes);
    monitor.missing_values.extend(request.missing_values.iter().cloned());
    monitor.warnings.extend(request.warnings.iter().cloned());
    monitor.warnings.dedup();
    request.pause_reasons.iter().for_each(|reason| monitor.pause(reason));
}

/// Returns a request and its transitive dependencies, stopping once they exceed a flow's step
/// limit.
fn with_dependencies(requests: &[ConvertedRequest], request_index: usize) -> Chain {
    let mut chain = BTreeSet::new();
    let mut stack = vec![request_index];
    while chain.len() <= MAX_FLOW_STEPS
        && let Some(index) = stack.pop()
    {
        if chain.insert(index) {
            stack.extend(requests[index].dependencies.iter().map(|dependency| dependency.source));
        }
    }
    chain
}

fn build_http_monitor(
    ConvertedRequest { step, draft: request_draft, .. }: &ConvertedRequest,
) -> Draft {
    let mut draft = Draft::from_spec(request_draft.spec.clone());
    let spec = &mut draft.spec;
    let step = step.clone();
    spec.http.placeholders = step.placeholders().next().is_some();
    spec.http.body = if spec.http.graphql.is_none() { step.body } else { None };
    (spec.http.method, spec.http.headers, spec.http.auth) = (step.method, step.headers, step.auth);
    (spec.target, spec.expect.status, spec.assert) =
        (step.url.unwrap_or_default(), step.status, step.assert);
    draft
}

fn build_flow_monitor(
    requests: &[ConvertedRequest],
    chain: &Chain,
    cleanup_steps: &Chain,
) -> Draft {
    let used_values: BTreeSet<(usize, String)> = chain
        .iter()
        .flat_map(|index| &requests[*index].dependencies)
        .map(|dependency| (dependency.source, flow_variable_name(&dependency.variable)))
        .collect();
    let first_url =
        chain.first().and_then(|index| requests[*index].step.url.as_deref()).unwrap_or_default();
    let origin = first_url.split_inclusive('/').take(3).collect::<String>();
    let origin = origin.split('?').next().unwrap_or_default().trim_end_matches('/');
    let mut draft = Draft::new(Kind::Flow, origin);
    let mut step_names = UniqueNames::default();
    draft.spec.timeout = Some(FLOW_TIMEOUT);

    for &index in chain {
        let ConvertedRequest { step, draft: request_draft, .. } = &requests[index];
        let mut step = step.clone();
        let name = step.name.replace(char::is_control, " ");
        step.name = step_names.allocate(&name[..name.floor_char_boundary(MAX_NAME_BYTES - 3)], ' ');
        step.take.retain(|name, _| used_values.contains(&(index, name.clone())));
        if step.take.values().any(|source| source.starts_with(JSON_EXPR)) {
            step.assert.retain(|source| source != IS_JSON_ASSERTION);
        }

        let path = step
            .url
            .as_deref()
            .and_then(|url| url.strip_prefix(origin))
            .filter(|rest| rest.starts_with('/'));
        if let Some(path) = path.map(str::to_owned) {
            (step.path, step.url) = (path, None);
        }

        step.cleanup = cleanup_steps.contains(&index);
        let tests_errors = step.assert.iter().any(|source| source.contains("errors"));
        if requests[index].is_graphql
            && !tests_errors
            && step.status.iter().all(|range| range.first < 300)
        {
            step.assert.push(NO_GRAPHQL_ERRORS.to_owned());
        }
        if request_draft.spec.http.stream {
            draft.pause("reading an event stream: flow steps wait for the response to end");
        }
        step.warn.schema.clone_from(&request_draft.spec.expect.schema);
        if request_draft.spec.http.redirects == 0
            && step.status.iter().any(|range| !(300..400).contains(&range.first))
        {
            draft.pause(
                "disabling redirects: flow steps follow them unless they expect a 3xx status",
            );
        }
        draft.spec.http.verify &= request_draft.spec.http.verify;
        draft.spec.flow.steps.push(step);
    }
    draft
}

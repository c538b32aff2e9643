//! Retargets a monitor at another deployment of its service, such as a canary.

use hyperverge_protocol::egress::{UrlPrefix, parse_url};
use hyperverge_protocol::monitor::{Kind, MonitorSpec};

/// Rewrites the monitor's requests to use `base`. Returns `false`, leaving `spec` unchanged, if no
/// request can be rewritten.
pub fn retarget_monitor(spec: &mut MonitorSpec, base: &UrlPrefix) -> bool {
    let prefix = match spec.kind {
        Kind::Http | Kind::Flow => base.to_string(),
        Kind::Websocket => base.to_string().replacen("http", "ws", 1),
        _ => return false,
    };

    let rebase = |url: &str| format!("{prefix}{}", split_origin(url).1);
    let old_target = spec.target.clone();
    let is_same_service = |url: &str| host_and_port(url) == host_and_port(&old_target);
    let mut urls = spec.flow.steps.iter().map(|step| step.address(&old_target));
    if spec.kind == Kind::Flow && !urls.any(|url| is_same_service(&url)) {
        return false;
    }

    spec.target = rebase(&old_target);
    for step in &mut spec.flow.steps {
        match &mut step.url {
            Some(url) if is_same_service(url) => *url = rebase(url),
            Some(_) => {}
            None => step.path.insert_str(0, base.path()),
        }
    }

    // Restrict redirects and clear pinned addresses, because either could lead back to the old
    // deployment.
    if spec.kind != Kind::Websocket && spec.http.redirects > 0 {
        let existing_limit =
            spec.http.redirects_within.as_deref().filter(|url| is_same_service(url));
        spec.http.redirects_within = Some(existing_limit.map_or_else(|| base.to_string(), rebase));
    }
    spec.network.addresses.clear();
    true
}

/// Returns a URL's host and non-default port, so that `http` and `https` on their default ports
/// compare equal.
fn host_and_port(url: &str) -> Option<(String, Option<u16>)> {
    let url = parse_url(split_origin(url).0).ok()?;
    Some((url.host_str()?.to_owned(), url.port()))
}

/// Splits a URL after its origin. The URL isn't parsed or normalised, because the remainder may
/// contain placeholders.
fn split_origin(url: &str) -> (&str, &str) {
    let host_start = url.find("://").map_or(0, |offset| offset + 3);
    url.split_at(
        url[host_start..].find(['/', '?', '#']).map_or(url.len(), |offset| host_start + offset),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn retarget(mut spec: Value) -> Option<Value> {
        spec["name"] = json!("a");
        let mut spec: MonitorSpec = serde_json::from_value(spec).expect("a monitor");
        let base: UrlPrefix = " http://Canary.test:8080/v2/ ".parse().expect("a URL");
        retarget_monitor(&mut spec, &base).then(|| json!(spec))
    }

    #[test]
    fn base_url_override_confines_redirects() {
        let confines_redirects = |spec: Value| {
            let spec = serde_json::from_value::<MonitorSpec>(retarget(spec).unwrap()).unwrap();
            spec.http.redirects_within.is_some()
        };
        let flow = json!({ "steps": [{ "name": "a", "path": "/a" }] });
        assert!(confines_redirects(
            json!({ "kind": "flow", "target": "https://a.test", "flow": flow })
        ));
        assert!(confines_redirects(json!({ "target": "https://a.test" })));
        assert!(!confines_redirects(
            json!({ "target": "https://a.test", "http": { "redirects": 0 } })
        ));
    }

    #[test]
    fn base_url_override_rewrites_allowed_redirect_prefix() {
        let http = json!({ "redirects_within": "https://a.test/app" });
        let spec = retarget(json!({ "target": "https://a.test/app/x", "http": http })).unwrap();
        assert_eq!(spec["http"]["redirects_within"], "http://canary.test:8080/v2/app");
    }

    #[test]
    fn base_url_override_rewrites_only_urls_on_target_host() {
        let http = retarget(json!({ "target": "https://a.test/x?q={{uuid}}", "network": { "addresses": ["192.0.2.1"] } })).unwrap();
        assert_eq!(http["target"], "http://canary.test:8080/v2/x?q={{uuid}}");
        assert_eq!(http["http"]["redirects_within"], "http://canary.test:8080/v2");
        assert!(!http.to_string().contains("192.0.2.1"));

        let websocket = retarget(json!({ "kind": "websocket", "target": "wss://a.test" })).unwrap();
        assert_eq!(websocket["target"], "ws://canary.test:8080/v2");

        let steps = json!([{ "name": "a", "path": "/a" }, { "name": "b", "url": "http://A.test:80/b" },
            { "name": "c", "url": "https://login.test/c" }]);
        let flow = retarget(
            json!({ "kind": "flow", "target": "https://a.test", "flow": { "steps": steps } }),
        )
        .unwrap();
        let steps = &flow["flow"]["steps"];
        assert_eq!(
            [&steps[0]["path"], &steps[1]["url"], &steps[2]["url"]],
            ["/v2/a", "http://canary.test:8080/v2/b", "https://login.test/c"]
        );

        assert_eq!(retarget(json!({ "kind": "tcp", "target": "a.test:1" })), None);
        let other_host_flow = json!({ "steps": [{ "name": "a", "url": "https://b.test/" }] });
        assert_eq!(
            retarget(
                json!({ "kind": "flow", "target": "https://a.test", "flow": other_host_flow })
            ),
            None
        );
    }
}

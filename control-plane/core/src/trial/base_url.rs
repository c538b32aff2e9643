//! Moves a monitor to another deployment of its service, such as a canary.

use hyperverge_protocol::egress::parse_url;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use std::str::FromStr;

/// An origin, with a path that comes before those of the monitors.
#[derive(Debug, Clone)]
pub struct BaseUrl {
    origin: String,
    path: String,
}

impl FromStr for BaseUrl {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let url = parse_url(text.trim())
            .ok()
            .filter(|it| it.query().is_none() && it.fragment().is_none());
        let url = url.ok_or(
            "must be an http or https URL without a query, such as https://canary.example.com",
        )?;
        let path = url.path().trim_end_matches('/').to_owned();
        Ok(Self { origin: url.origin().ascii_serialization(), path })
    }
}

impl BaseUrl {
    /// Returns false, and changes nothing, if no request of the monitor can move.
    pub fn move_monitor(&self, spec: &mut MonitorSpec) -> bool {
        let origin = match spec.kind {
            Kind::Http | Kind::Flow => self.origin.clone(),
            Kind::Websocket => self.origin.replacen("http", "ws", 1),
            _ => return false,
        };
        let moved = |url: &str| format!("{origin}{}{}", self.path, split(url).1);
        let origin_of = |url: &str| parse_url(split(url).0).map(|url| url.origin()).ok();
        let before = spec.target.clone();
        let mut urls = spec.flow.steps.iter().map(|step| step.url.as_deref().unwrap_or(&before));
        if spec.kind == Kind::Flow && urls.all(|url| origin_of(url) != origin_of(&before)) {
            return false;
        }
        spec.target = moved(&before);
        for step in &mut spec.flow.steps {
            match &mut step.url {
                Some(url) if origin_of(url) == origin_of(&before) => *url = moved(url),
                Some(_) => {}
                None => step.path.insert_str(0, &self.path),
            }
        }
        // Both could lead the check back to the old deployment.
        if spec.kind == Kind::Http {
            spec.http.redirects = 0;
        }
        spec.network.addresses.clear();
        true
    }
}

/// The origin of a URL, and the rest, as they are written. The rest may have placeholders.
fn split(url: &str) -> (&str, &str) {
    let host = url.find("://").map_or(0, |at| at + 3);
    url.split_at(url[host..].find(['/', '?', '#']).map_or(url.len(), |at| host + at))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn moved(mut spec: Value) -> Option<Value> {
        spec["name"] = json!("a");
        let mut spec: MonitorSpec = serde_json::from_value(spec).expect("a monitor");
        let base: BaseUrl = " http://Canary.test:8080/v2/ ".parse().expect("a URL");
        base.move_monitor(&mut spec).then(|| json!(spec))
    }

    #[test]
    fn nothing_of_the_service_stays_at_the_old_host() {
        let http = moved(json!({ "target": "https://a.test/x?q={{uuid}}", "network": { "addresses": ["192.0.2.1"] } })).unwrap();
        assert_eq!(http["target"], "http://canary.test:8080/v2/x?q={{uuid}}");
        assert_eq!(http["http"]["redirects"], 0);
        assert!(!http.to_string().contains("192.0.2.1"));
        let socket = moved(json!({ "kind": "websocket", "target": "wss://a.test" })).unwrap();
        assert_eq!(socket["target"], "ws://canary.test:8080/v2");
        let steps = json!([{ "name": "a", "path": "/a" }, { "name": "b", "url": "https://A.test:443/b" },
            { "name": "c", "url": "https://login.test/c" }]);
        let flow = moved(
            json!({ "kind": "flow", "target": "https://a.test", "flow": { "steps": steps } }),
        )
        .unwrap();
        let steps = &flow["flow"]["steps"];
        assert_eq!(
            [&steps[0]["path"], &steps[1]["url"], &steps[2]["url"]],
            ["/v2/a", "http://canary.test:8080/v2/b", "https://login.test/c"]
        );
        assert_eq!(moved(json!({ "kind": "tcp", "target": "a.test:1" })), None);
        let elsewhere = json!({ "steps": [{ "name": "a", "url": "https://b.test/" }] });
        assert_eq!(
            moved(json!({ "kind": "flow", "target": "https://a.test", "flow": elsewhere })),
            None
        );
    }
}

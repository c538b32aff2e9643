//! Compares HyperVerge's delivery latency with Alertmanager's, using the same events and receiver.

use crate::receiver::{EVENT_MARKER, start_healthy_receiver};
use crate::stage::{Fixture, opened_notice, wait_for};
use crate::{LatencyStats, LoadGenerator, env_or};
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::ChannelId;
use hyperverge_control_core::notification::Notice;
use hyperverge_control_services::notify::DeliveryTimings;
use hyperverge_control_store::deliveries::{self, NewDelivery};
use hyperverge_ports::ReservedPort;
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio::process::Command;

/// Runs the comparison and returns a description of the missed goal, if any.
pub(crate) async fn run() -> Option<String> {
    let load = LoadGenerator::new(env_or("RATE", 1_000));
    let baseline = measure_alertmanager(&load).await;
    baseline.print("Alertmanager, in memory");
    let hyperverge = measure_hyperverge(&load).await;
    hyperverge.print("HyperVerge, on disk");
    (hyperverge.p99 > baseline.p99)
        .then(|| format!("p99 {:?}, Alertmanager {:?}", hyperverge.p99, baseline.p99))
}

pub(crate) fn numbered_notice(number: usize) -> Notice {
    let mut notice = opened_notice(clock::new_id());
    notice.target = Some(format!("{EVENT_MARKER}{number}"));
    notice
}

/// Commits the events as the correlator does, and wakes the notifier.
pub(crate) async fn commit_events(fixture: &Fixture, channels: &[ChannelId], events: Vec<usize>) {
    let mut tx = fixture.shared.store.begin().await.unwrap();
    let now = tx.now().await.unwrap();
    let notices: Vec<Notice> = events.into_iter().map(numbered_notice).collect();
    let fan_out = |notice| {
        channels.iter().map(move |channel_id| NewDelivery {
            organisation_id: fixture.organisation,
            id: clock::new_id(),
            channel_id: *channel_id,
            recipient: "",
            notice,
            now,
        })
    };

    let rows: Vec<NewDelivery<'_>> = notices.iter().flat_map(fan_out).collect();
    assert_eq!(deliveries::insert_all(&mut tx, &rows).await.unwrap(), rows.len() as u64);
    tx.commit().await.unwrap();
    fixture.shared.wake_signals.delivery.notify_one();
}

async fn measure_hyperverge(load: &LoadGenerator) -> LatencyStats {
    let fixture = Fixture::new().await;
    let _notifier = fixture.spawn_notifier(DeliveryTimings::default());
    let (url, arrivals) = start_healthy_receiver(load.event_count).await;
    let (channel, _) = fixture.add_webhook(&url).await;
    let start_times =
        load.run(async |events| commit_events(&fixture, &[channel], events).await).await;
    LatencyStats::new(&start_times, &arrivals.wait_for_all().await)
}

async fn measure_alertmanager(load: &LoadGenerator) -> LatencyStats {
    let (url, arrivals) = start_healthy_receiver(load.event_count).await;
    let dir = tempfile::tempdir().unwrap();
    let config = json!({
        "route": { "receiver": "hook", "group_by": ["..."], "group_wait": "0s" },
        "receivers": [{ "name": "hook", "webhook_configs": [{ "url": url }] }],
    });
    // Writing JSON works because JSON is valid YAML.
    std::fs::write(dir.path().join("alertmanager.yml"), config.to_string()).unwrap();

    let port = ReservedPort::reserve().unwrap();
    let address = std::net::SocketAddr::from(([127, 0, 0, 1], port.number()));
    let _process = Command::new("prometheus-alertmanager")
        .current_dir(dir.path())
        .arg(format!("--web.listen-address={address}"))
        .args(["--config.file=alertmanager.yml", "--storage.path=data"])
        .args(["--cluster.listen-address=", "--log.level=error"])
        .kill_on_drop(true)
        .spawn()
        .unwrap();

    let stream = wait_for(async || TcpStream::connect(address).await.ok()).await;
    let (mut sender, connection) = handshake(TokioIo::new(stream)).await.unwrap();
    tokio::spawn(connection);
    let start_times = load.run(async |events| post_alerts(&mut sender, events).await).await;
    LatencyStats::new(&start_times, &arrivals.wait_for_all().await)
}

async fn post_alerts(sender: &mut SendRequest<Full<Bytes>>, events: Vec<usize>) {
    let alert = |number| json!({ "labels": { "alertname": format!("{EVENT_MARKER}{number}") } });
    let alerts: Value = events.into_iter().map(alert).collect();
    let request = http::Request::post("/api/v2/alerts")
        .header("host", "alertmanager")
        .header("content-type", "application/json")
        .body(Full::new(Bytes::from(alerts.to_string())));
    sender.ready().await.unwrap();
    let response = sender.send_request(request.unwrap()).await.unwrap();
    assert!(response.status().is_success());
    response.into_body().collect().await.unwrap();
}

//! Compares HyperVerge's delivery latency with Alertmanager's, using the same events and receiver.

use crate::receiver::{MARK, good};
use crate::stage::{Stage, opened, wait_for};
use crate::{Load, Measured, number};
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
    let load = Load::new(number("RATE", 1_000));
    let theirs = alertmanager(&load).await;
    theirs.print("Alertmanager, in memory");
    let ours = ours(&load).await;
    ours.print("HyperVerge, on disk");
    (ours.p99 > theirs.p99).then(|| format!("p99 {:?}, Alertmanager {:?}", ours.p99, theirs.p99))
}

pub(crate) fn event(number: usize) -> Notice {
    let mut notice = opened(clock::new_id());
    notice.target = Some(format!("{MARK}{number}"));
    notice
}

/// Commits the events as the correlator does, and wakes the notifier.
pub(crate) async fn commit(stage: &Stage, channels: &[ChannelId], events: Vec<usize>) {
    let mut tx = stage.shared.store.begin().await.unwrap();
    let now = tx.now().await.unwrap();
    let notices: Vec<Notice> = events.into_iter().map(event).collect();
    let to_all = |notice| {
        channels.iter().map(move |channel_id| NewDelivery {
            organisation_id: stage.organisation,
            id: clock::new_id(),
            channel_id: *channel_id,
            recipient: "",
            notice,
            now,
        })
    };

    let new: Vec<NewDelivery<'_>> = notices.iter().flat_map(to_all).collect();
    assert_eq!(deliveries::insert_all(&mut tx, &new).await.unwrap(), new.len() as u64);
    tx.commit().await.unwrap();
    stage.shared.wake.delivery.notify_one();
}

async fn ours(load: &Load) -> Measured {
    let stage = Stage::new().await;
    let _running = stage.run(DeliveryTimings::default());
    let (url, arrivals) = good(load.events).await;
    let (channel, _) = stage.webhook(&url).await;
    let starts = load.run(async |events| commit(&stage, &[channel], events).await).await;
    Measured::of(&starts, &arrivals.all().await)
}

async fn alertmanager(load: &Load) -> Measured {
    let (url, arrivals) = good(load.events).await;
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
    let starts = load.run(async |events| post(&mut sender, events).await).await;
    Measured::of(&starts, &arrivals.all().await)
}

async fn post(sender: &mut SendRequest<Full<Bytes>>, events: Vec<usize>) {
    let alert = |number| json!({ "labels": { "alertname": format!("{MARK}{number}") } });
    let alerts: Value = events.into_iter().map(alert).collect();
    let request = http::Request::post("/api/v2/alerts")
        .header("host", "alertmanager")
        .header("content-type", "application/json")
        .body(Full::new(Bytes::from(alerts.to_string())));
    sender.ready().await.unwrap();
    let answer = sender.send_request(request.unwrap()).await.unwrap();
    assert!(answer.status().is_success());
    answer.into_body().collect().await.unwrap();
}

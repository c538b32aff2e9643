//! Tests the `alertmanager` channel against a real Alertmanager.

use crate::support::fixture::{Fixture, TEST_TIMINGS, notice, wait_for};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::IncidentId;
use hyperverge_control_core::notification::{
    ChannelConfig, ChannelKind, DeliveryState, NoticeKind,
};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_services::notify::refresh_expiring_alerts;
use hyperverge_control_store::{deliveries, organisations, params};
use hyperverge_ports::ReservedPort;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::process::{Child, Command};

const CONFIG: &str = "route: { receiver: nobody }\nreceivers: [{ name: nobody }]\n";

/// An Alertmanager process, started with empty storage.
struct Alertmanager {
    port: ReservedPort,
    _dir: TempDir,
    process: Child,
}

impl Alertmanager {
    async fn new() -> Self {
        Self::start(ReservedPort::reserve().unwrap()).await
    }

    async fn start(port: ReservedPort) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let config = dir.path().join("alertmanager.yml");
        std::fs::write(&config, CONFIG).unwrap();
        let process = Command::new("prometheus-alertmanager")
            .arg(format!("--config.file={}", config.display()))
            .arg(format!("--storage.path={}", dir.path().join("data").display()))
            .arg(format!("--web.listen-address={}", port.address()))
            .args(["--cluster.listen-address=", "--log.level=error"])
            .kill_on_drop(true)
            .spawn()
            .expect("`scripts/set-up alertmanager` installs it");
        let server = Self { port, _dir: dir, process };
        wait_for(async || server.alerts().await).await;
        server
    }

    /// Returns the active alerts, or `None` if Alertmanager is not responding.
    async fn alerts(&self) -> Option<Vec<Value>> {
        let mut stream = TcpStream::connect(self.port.address()).await.ok()?;
        stream.write_all(b"GET /api/v2/alerts HTTP/1.0\r\n\r\n").await.ok()?;
        let mut response = String::new();
        stream.read_to_string(&mut response).await.ok()?;
        serde_json::from_str(response.split_once("\r\n\r\n")?.1).ok()
    }

    /// Waits until exactly one alert is active and it satisfies `predicate`.
    async fn wait_for_single_alert(&self, predicate: impl Fn(&Value) -> bool) -> Value {
        wait_for(async || {
            let alerts = self.alerts().await?;
            (alerts.len() == 1 && predicate(&alerts[0])).then(|| alerts[0].clone())
        })
        .await
    }
}

/// Inserts an open incident, because alerts are only re-sent for stored incidents.
async fn store_incident(fixture: &Fixture, id: IncidentId) {
    const SQL: &str = "INSERT INTO incidents (organisation_id, id, subject_kind, subject_id, subject_name,
            state, verdict, scope, severity, summary, regions, started_at, opened_at, last_event, paged)
        VALUES ($1, $2, 'monitor', '1', 'checkout-api', 'open', 'down', 'global', 'critical', 'x', '[]', 1, 1, 1, TRUE)";
    let mut tx = fixture.shared.store.begin().await.unwrap();
    organisations::insert(&mut tx, fixture.organisation, "acme", Timestamp::from_millis(1))
        .await
        .unwrap();
    tx.execute(SQL, params![fixture.organisation, id]).await.unwrap();
    tx.commit().await.unwrap();
}

#[tokio::test]
async fn incident_has_one_active_alert_until_resolved() {
    let fixture = Fixture::new().await;
    let notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let alertmanager = Alertmanager::new().await;
    let url = format!("http://{}", alertmanager.port.address());
    let config = ChannelConfig::parse(ChannelKind::Alertmanager, json!({ "url": url })).unwrap();
    let channel = fixture.add_channel(config).await;
    let incident = clock::new_id();
    store_incident(&fixture, incident).await;
    let send_notice = async |number, kind, severity: &str| {
        let mut notice = notice(incident, number, kind);
        notice.severity = severity.into();
        notice.labels = [("team".to_owned(), "payments".to_owned())].into();
        let id = fixture.enqueue_one(channel, &notice).await;
        fixture.wait_until(id, |delivery| delivery.state == DeliveryState::Delivered).await;
    };

    send_notice(1, NoticeKind::Opened, "warning").await;
    let alert = alertmanager.wait_for_single_alert(|_| true).await;
    assert_eq!(alert["labels"]["monitor"], "checkout-api");
    assert_eq!(alert["labels"]["team"], "payments");
    assert_eq!(alert["generatorURL"], "https://hv.example.com/incidents/7");

    // A higher severity creates a new alert for Alertmanager to route, and resolves the previous
    // alert.
    send_notice(2, NoticeKind::Widened, "critical").await;
    alertmanager.wait_for_single_alert(|alert| alert["labels"]["severity"] == "critical").await;

    // Alertmanager loses its alerts on restart, so they must be re-sent.
    notifier.stop().await;
    let mut old_instance = alertmanager;
    old_instance.process.kill().await.unwrap();
    let alertmanager = Alertmanager::start(old_instance.port).await;
    assert_eq!(alertmanager.alerts().await, Some(Vec::new()));
    refresh_expiring_alerts(&fixture.shared).await.unwrap();
    alertmanager.wait_for_single_alert(|alert| alert["labels"]["severity"] == "critical").await;

    let mut tx = fixture.shared.store.begin().await.unwrap();
    tx.execute("UPDATE incidents SET state = 'resolved', resolved_at = 2", params![])
        .await
        .unwrap();
    let alerts_to_resend = deliveries::list_provider_references(
        &mut tx,
        fixture.organisation,
        channel,
        Timestamp::UNIX_EPOCH,
    )
    .await
    .unwrap();
    assert!(alerts_to_resend.is_empty(), "a repetition could overtake the end");
    tx.commit().await.unwrap();

    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    send_notice(3, NoticeKind::Resolved, "critical").await;
    wait_for(async || alertmanager.alerts().await.filter(Vec::is_empty)).await;
}

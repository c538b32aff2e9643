//! Gives the monitors of [`Checked`] a past.

use super::checked::Checked;
use http::Method;
use hyperverge_control_plane::params;
use hyperverge_control_plane::tasks::objectives;
use serde_json::Value;

impl Checked {
    pub(crate) async fn now(&self) -> i64 {
        self.app.shared.store.now().await.unwrap()
    }

    /// Replaces the record of a monitor. It was created with its first verdict.
    pub(crate) async fn record(&self, monitor: usize, verdicts: &[(i64, &str)]) {
        let (mut tx, id) = (self.scene.begin().await, self.monitors[monitor]);
        tx.execute("DELETE FROM verdicts WHERE monitor_id = $1", params![id]).await.unwrap();
        let created =
            "UPDATE monitor_revisions SET created_at = $2 WHERE monitor_id = $1 AND revision = 1";
        tx.execute(created, params![id, verdicts[0].0]).await.unwrap();
        for (since, verdict) in verdicts {
            let values = params![self.scene.organisation(), id, *since, *verdict];
            tx.execute("INSERT INTO verdicts VALUES ($1, $2, $3, $4)", values).await.unwrap();
        }
        tx.commit().await.unwrap();
    }

    /// Sends a request such as `POST objectives`, and returns the text of its answer.
    pub(crate) async fn call(&self, request: &str, body: Value, status: u16) -> String {
        let (method, path) = request.split_once(' ').unwrap();
        let (method, path): (Method, _) = (method.parse().unwrap(), format!("/api/v1/{path}"));
        self.app.call(method, &path, &self.token, body).await.expect(status).text
    }

    /// Calculates the objectives, and returns what is sent then.
    pub(crate) async fn judge(&mut self) -> Vec<String> {
        let before = self.scene.outbox().await.len();
        objectives::round(&self.scene.fixture.shared).await.unwrap();
        self.scene.everything_is_due().await;
        self.scene.round().await;
        self.scene.sent(before).await
    }
}

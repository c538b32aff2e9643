//! Declares which responses, and which of their fields, the audit log may store.
//!
//! Each declaration names every field of its struct, so a new field doesn't compile until it is
//! added here. If the field can contain a credential, omit it (see [`CreatedApiToken`]) or redact it
//! (see [`Channel`]).

use crate::{
    Channel, CorrectedSpan, Correction, CreatedApiToken, CreatedEnrollmentToken, Embedded,
    MaintenanceWindow, Monitor, Objective, Organisation, Region, ReportSchedule, Route, Secret,
    Silence, SmtpSettings, StatusPage, StatusPost, Suppression,
};
use hyperverge_control_core::audit::Auditable;
use hyperverge_control_core::auditable;
use hyperverge_control_core::notification::redact_channel;
use hyperverge_control_core::secrets::{MARKER, redact};
use serde_json::{Value, json};

auditable!(Correction { span, monitors, labels, selector, monitor_count, created_by, created_at });
auditable!(MaintenanceWindow { name, shared, repeats, next_starts_at, next_ends_at });
auditable! {
    Objective {
        id, name, title, monitors, labels, selector, target, latency, window, time_zone, count_maintenance,
        alerts, notify, state, revision, created_at, updated_at, source,
    }
}
auditable!(Organisation { id, name, require_second_factor });
auditable! {
    Region { id, name, revision, created_at, updated_at, first_agent_at, private, agents, team }
}
auditable! {
    ReportSchedule {
        id, name, title, to, every, time_zone, monitors, labels, selector, group_by, public, state, revision,
        created_at, updated_at, source,
    }
}
auditable!(SmtpSettings { source, host, port, security, username, from });
auditable!(Silence { comment, incident_id, shared });
auditable! {
    StatusPost {
        id, page, kind, title, parts, starts_at, ends_at, incident_id, from_window, updates,
        queued_notifications, revision, created_at, updated_at,
    }
}

// These types are flattened into audited responses, so their fields must also be listed
// exhaustively.
auditable!(CorrectedSpan { id, kind, starts_at, ends_at, reason });
auditable! {
    Suppression {
        id, matchers, unknown_monitors, state, starts_at, ends_at, created_by, created_at, revision,
        updated_at, source,
    }
}

/// Includes the channel that is on call, so that every diff shows if an edit changes it.
impl Auditable for Route {
    fn audit_fields(&self) -> Value {
        let Self {
            id: _,
            name: _,
            matches: _,
            channels: _,
            escalate: _,
            hours: _,
            rotation: _,
            on_call,
            revision: _,
            created_at: _,
            updated_at: _,
            source: _,
        } = self;
        let shift = on_call.as_ref().and_then(|on_call| on_call.current.as_ref());
        let mut fields = json!(self);
        fields["on_call"] = json!(shift.map(|shift| &shift.channel));
        fields
    }
}

impl Auditable for CreatedApiToken {
    fn audit_fields(&self) -> Value {
        let Self { token: _, id, name, role, teams, expires_at } = self;
        let mut fields = json!({ "id": id, "name": name, "role": role, "expires_at": expires_at });
        if !teams.is_empty() {
            fields["teams"] = json!(teams);
        }
        fields
    }
}

impl Auditable for CreatedEnrollmentToken {
    fn audit_fields(&self) -> Value {
        let Self {
            token: _,
            install_line: _,
            id,
            region,
            created_at,
            expires_at,
            uses,
            ephemeral,
            install_note,
        } = self;
        json!({
            "id": id, "region": region, "created_at": created_at, "expires_at": expires_at,
            "uses": uses, "ephemeral": ephemeral, "install_note": install_note,
        })
    }
}

impl Auditable for Secret {
    fn audit_fields(&self) -> Value {
        let Self {
            id,
            name,
            hosts,
            source,
            team,
            uses: _,
            used_by: _,
            value_changed_at: _,
            refreshed_at: _,
            failing_since: _,
            failure: _,
            revision: _,
            created_at: _,
            updated_at: _,
        } = self;
        json!({ "id": id, "name": name, "hosts": hosts, "source": source, "team": team })
    }
}

impl Auditable for Monitor {
    fn audit_fields(&self) -> Value {
        let Self {
            spec,
            id: _,
            revision: _,
            created_at: _,
            updated_at: _,
            state: _,
            warnings: _,
            source: _,
        } = self;
        json!(Self { spec: redact(spec), ..self.clone() })
    }
}

impl Auditable for Channel {
    fn audit_fields(&self) -> Value {
        let Self {
            config,
            id: _,
            name: _,
            kind: _,
            templates: _,
            remind_every: _,
            send_resolved: _,
            include_response: _,
            fallback: _,
            time_zone: _,
            public_key: _,
            old_secret_until: _,
            default: _,
            team: _,
            enabled: _,
            disabled_reason: _,
            failing_since: _,
            revision: _,
            created_at: _,
            updated_at: _,
            source: _,
        } = self;
        let config = match config {
            Embedded::Typed(config) => redact_channel(config).into(),
            // Untyped JSON can't be redacted, so it is left out.
            Embedded::Json(_) => Embedded::Json(Value::Null),
        };
        json!(Self { config, ..self.clone() })
    }
}

impl Auditable for StatusPage {
    fn audit_fields(&self) -> Value {
        let Self {
            password,
            id: _,
            name: _,
            title: _,
            published: _,
            team: _,
            host: _,
            networks: _,
            password_changed_at: _,
            parts: _,
            groups: _,
            logo: _,
            colour: _,
            links: _,
            embed_in: _,
            outage_delay: _,
            response_times: _,
            maintenance: _,
            unknown_monitors: _,
            subscribers: _,
            revision: _,
            created_at: _,
            updated_at: _,
            source: _,
        } = self;
        json!(Self { password: password.as_ref().map(|_| MARKER.to_owned()), ..self.clone() })
    }
}

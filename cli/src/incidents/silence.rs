//! The `hyperverge incidents silence` and `unsilence` commands.

use super::selector::IncidentSelector;
use super::{IncidentArgs, coverage, follow_ups};
use crate::session::Output;
use crate::{clock, print};
use anyhow::{Result, bail};
use hyperverge_api_types::{Incident, IncidentFollowUps, Matchers, NewSilence, Silence, Timestamp};
use hyperverge_protocol::duration::Span;

/// Arguments for `hyperverge incidents silence`.
#[derive(Debug, clap::Args)]
pub struct Options {
    #[command(flatten)]
    incident: IncidentSelector,
    /// How long to silence the incident, such as 30m or 2h.
    #[arg(long = "for", value_name = "TIME", default_value = "1h")]
    duration: Span,
    /// The reason, which is shown to other users.
    #[arg(long, value_name = "TEXT")]
    comment: Option<String>,
    /// Don't ask for confirmation if the silence covers a whole group.
    #[arg(long, short = 'y')]
    yes: bool,
    #[command(flatten)]
    output: Output,
}

pub(super) async fn run(options: Options) -> Result<()> {
    let (client, path) = options.incident.resolve().await?;
    let incident: Incident = client.get(&path).await?;
    coverage::confirm(&client, &path, options.yes).await?;
    let request = NewSilence {
        comment: options
            .comment
            .unwrap_or_else(|| format!("Incident of {}", incident.subject.name)),
        matchers: Matchers::default(),
        incident_id: Some(incident.id),
        starts_at: None,
        ends_at: Timestamp(clock::now().0.saturating_add_unsigned(options.duration.as_millis())),
    };
    options.output.print(&client.post("silences", &request).await?, |Silence { shared, .. }| {
        print::line(&format!("{} until {}", shared.id, shared.ends_at));
    })
}

/// Ends the incident's silence, unless that silence also covers other incidents or monitors.
pub(super) async fn unsilence(args: IncidentArgs) -> Result<()> {
    let (client, path) = args.incident.resolve().await?;
    let incident: Incident = client.get(&path).await?;
    let follow_ups_path = format!("{path}/follow-ups");
    let Some(suppression) = client.get::<IncidentFollowUps>(&follow_ups_path).await?.suppression
    else {
        bail!("the incident is not silenced");
    };

    let id = suppression.id;
    if suppression.kind != "silence" {
        bail!("a maintenance window covers it; end that with `hyperverge maintenance end {id}`");
    }

    let silence: Silence = client.get(&format!("silences/{id}")).await?;
    let matchers = serde_json::to_value(&silence.shared.matchers)?;
    let covers_only_incident = match silence.incident_id {
        Some(incident_id) => incident_id == incident.id,
        None => matchers["monitors"] == serde_json::json!([incident.subject.name]),
    };
    if !covers_only_incident {
        bail!(
            "its silence covers more than this incident; end it with `hyperverge silences end {id}`"
        );
    }

    client.delete(&format!("silences/{id}")).await?;
    args.output.print(&client.get(&follow_ups_path).await?, follow_ups::print_follow_ups)
}

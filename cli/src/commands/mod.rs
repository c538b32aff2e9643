//! Subcommands for the remaining API resources. Resources are selected by name or ID prefix, and
//! lists are printed as tables.

mod access;
mod agents;
mod audit_log;
mod channels;
mod comparison;
mod corrections;
mod dead_letters;
mod deliveries;
mod limit;
mod new_route;
mod objectives;
mod organisation;
mod page_export;
mod page_options;
mod people;
mod regions;
mod repeats;
mod report;
mod report_schedules;
mod resource;
mod routes;
mod secrets;
mod source_filter;
mod status_pages;
mod suppressions;

pub use agents::AgentsCommand;
pub use audit_log::AuditLogCommand;
pub use channels::ChannelsCommand;
pub use corrections::CorrectionsCommand;
pub use dead_letters::DeadLettersCommand;
pub use deliveries::DeliveriesCommand;
pub use objectives::ObjectivesCommand;
pub use organisation::OrganisationCommand;
pub use people::{PeopleCommand, TokensCommand};
pub use regions::RegionsCommand;
pub use repeats::{NoRepeatOptions, RepeatOptions};
pub use report::ReportOptions;
pub use report_schedules::ReportSchedulesCommand;
pub(crate) use resource::Resource;
pub use routes::RoutesCommand;
pub use secrets::SecretsCommand;
pub use source_filter::ManagedListArgs;
pub use status_pages::StatusPagesCommand;
pub use suppressions::SuppressionsCommand;
pub(crate) use suppressions::{run_maintenance, run_silences};

use anyhow::{Result, bail};
use hyperverge_control_core::notification::Labels;
use limit::LimitArgs;
use resource::{list, resolve_id, run_action};

/// Selects a resource by name or ID.
#[derive(Debug, clap::Args)]
pub struct ResourceArg {
    /// Name, ID or ID prefix.
    #[arg(value_name = "NAME")]
    name_or_id: String,
}

/// Selects the monitors for an SLO, a report or a correction.
#[derive(Debug, clap::Args)]
pub struct MonitorSelector {
    /// Name of a monitor to include. Can be repeated.
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    monitor: Vec<String>,
    /// Include monitors for as long as they have this label, such as team=payments.
    #[arg(long, value_name = "NAME=VALUE", value_delimiter = ',')]
    label: Vec<String>,
}

impl MonitorSelector {
    fn labels(&self) -> Result<Labels> {
        parse_label_selector(&self.label)
    }
}

/// Parses a label selector. Duplicate names are rejected, because a monitor must match every label.
fn parse_label_selector(pairs: &[String]) -> Result<Labels> {
    let labels = parse_labels(pairs)?;
    if labels.len() < pairs.len() {
        bail!("--label must name each label once, because a monitor must match all of them");
    }
    Ok(labels)
}

/// Parses labels written as `name=value` or `name:value`.
fn parse_labels(pairs: &[String]) -> Result<Labels> {
    let mut labels = Labels::new();
    for pair in pairs {
        let Some((name, value)) = pair.split_once(['=', ':']) else {
            bail!("{pair} is not a label; write name=value");
        };
        labels.insert(name.trim().to_owned(), value.trim().to_owned());
    }
    Ok(labels)
}

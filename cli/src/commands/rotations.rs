//! The flags and commands for a route's on-call rotation.

use crate::client::{Page, Paginator};
use crate::commands::flags::TIME_ZONE;
use crate::print::{self, display_or_empty, row};
use crate::resource::{Flag, Format, Resource, ResourceArg, Verb};
use crate::session::{Output, client};
use crate::{clock, fields, times};
use anyhow::{Result, ensure};
use hyperverge_api_types::{NewOverride, OnCall, Route, Shift, Timestamp};
use jiff::tz::TimeZone;
use serde_json::{Value, json};

pub(super) const FLAGS: &[Flag] = &[
    Flag::list("rotation", "CHANNEL", "Channels that take turns to be on call, in order")
        .field("rotation.channels"),
    Flag::new("every", "DURATION", "Length of a shift in whole days. Defaults to 7d")
        .field("rotation.every"),
    Flag::new(
        "starts",
        "TIME",
        "Start of the first shift, such as 2027-01-04T09:00. Defaults to now",
    )
    .field("rotation.starts")
    .aliases(&["start"]),
    TIME_ZONE.field("rotation.time_zone"),
    Flag::new(
        "escalate-after",
        "DURATION",
        "Escalate to the rotation's next channel after this long",
    )
    .field("rotation.escalate_after"),
    Flag::new("no-rotation", "", "Remove the rotation")
        .field("rotation")
        .format(Format::Reset)
        .only_for(Verb::Edit)
        .conflicts_with(&["rotation", "every", "starts", "time-zone", "escalate-after"]),
];

/// Completes a new rotation with weekly shifts that start now, in the user's time zone.
pub(super) fn fill_defaults(body: &mut Value) {
    let Some(rotation) = body.get_mut("rotation").filter(|rotation| rotation.is_object()) else {
        return;
    };
    let now = clock::now();
    fields::set_default(rotation, "every", json!("7d"));
    fields::set_default(rotation, "starts", json!(Timestamp(now.0 - now.0 % 60_000)));
    fields::set_default(
        rotation,
        "time_zone",
        json!(times::local_zone().iana_name().unwrap_or("UTC")),
    );
    if let Some(starts) = rotation["starts"].as_str() {
        rotation["starts"] = json!(expand_time(starts, rotation));
    }
}

/// Expands a time such as `tomorrow 18:00` in the rotation's time zone.
fn expand_time(text: &str, rotation: &Value) -> String {
    let zone = rotation["time_zone"].as_str().and_then(|name| TimeZone::get(name.trim()).ok());
    zone.map_or_else(|| text.to_owned(), |zone| times::expand_future_in(text, zone))
}

/// Describes the shifts, for example as `ann (on call until 11 Jan 2027, 09:00 CET, then ben)`.
pub(super) fn describe_on_call(OnCall { current, next, .. }: &OnCall) -> String {
    let channel = current.as_ref().map_or("nobody", |shift| &shift.channel);
    match next {
        Some(Shift { channel: next_channel, from, .. }) => {
            format!("{channel} (on call until {}, then {next_channel})", times::display(*from))
        }
        None => format!("{channel} (on call)"),
    }
}

pub(super) async fn print_on_call(output: Output) -> Result<()> {
    let mut routes = Paginator::new(&client()?, Route::PATH).fetch_all_json().await?;
    routes.retain(|route| route.get("on_call").is_some());
    output.print(&json!(Page::unpaginated(routes)), |page: &Page<Route>| {
        print_shifts(&page.items);
        if page.items.is_empty() {
            print::stderr_line("No route has a rotation. Add one with `hyperverge routes edit NAME --rotation CHANNELS`.");
        }
    })
}

fn print_shifts(routes: &[Route]) {
    let to_row = |route: &Route| {
        let OnCall { current, next, escalates_to } = route.on_call.as_ref()?;
        Some(row![
            route.name,
            current.as_ref().map_or("nobody", |shift| &shift.channel),
            display_or_empty(&next.as_ref().map(|shift| times::display_stable(shift.from))),
            display_or_empty(&next.as_ref().map(|shift| &shift.channel)),
            display_or_empty(escalates_to)
        ])
    };
    let rows: Vec<_> = routes.iter().filter_map(to_row).collect();
    print::table(&["ROUTE", "ON CALL", "UNTIL", "NEXT", "ESCALATES TO"], &rows);
}

/// Arguments for `hyperverge routes override`.
#[derive(Debug, clap::Args)]
pub(crate) struct OverrideOptions {
    #[command(flatten)]
    route: ResourceArg,
    /// The channel that takes over.
    #[arg(long, required_unless_present = "clear")]
    channel: Option<String>,
    /// When it takes over, such as 2027-01-12T18:00 in the rotation's time zone. Defaults to now.
    #[arg(long, aliases = ["start", "starts"], value_name = "TIME")]
    from: Option<String>,
    /// When it hands back, or a duration from now such as 12h. Defaults to the end of the shift.
    #[arg(long, aliases = ["to", "end"], value_name = "TIME")]
    until: Option<String>,
    /// Remove all of the route's overrides instead.
    #[arg(long, conflicts_with_all = ["channel", "from", "until"])]
    clear: bool,
    #[command(flatten)]
    output: Output,
}

impl OverrideOptions {
    pub(super) async fn run(self) -> Result<()> {
        let client = client()?;
        let path = Route::resolve_path(&client, &self.route.name_or_id).await?;
        let route: Value = client.get(&path).await?;
        ensure!(route["rotation"].is_object(), "{} has no rotation", self.route.name_or_id);
        let response: Value = if let Some(channel) = self.channel {
            let expand =
                |time: Option<String>| time.map(|time| expand_time(&time, &route["rotation"]));
            let request =
                NewOverride { channel, from: expand(self.from), until: expand(self.until) };
            client.post(&format!("{path}/overrides"), &request).await?
        } else {
            client
                .patch(&format!("{path}?merge=true"), &json!({ "rotation": { "overrides": [] } }))
                .await?
        };

        self.output.print(&response, |route: &Route| {
            let overrides = response["rotation"]["overrides"].as_array();
            if let Some(added) = overrides.and_then(|overrides| overrides.last()) {
                let [channel, from, until] =
                    ["channel", "from", "until"].map(|field| print::format_value(&added[field]));
                print::line(&format!(
                    "Added an override for {channel}, from {from} until {until}."
                ));
            }
            print_shifts(std::slice::from_ref(route));
        })
    }
}

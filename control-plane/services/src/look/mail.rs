//! Building blocks for HTML emails, using tables and inline styles with no external resources.

use super::light;
use maud::{DOCTYPE, Markup, html};

const FONT: &str = "font:15px/1.5 -apple-system,'Segoe UI',Roboto,Helvetica,Arial,sans-serif;\
                    color:var(--text);word-break:break-word";
const CARD: &str = "background:var(--surface);border:1px solid var(--line);\
                    border-radius:var(--radius-l);overflow:hidden";
const BUTTON: &str = "display:inline-block;margin:0 8px 8px 0;padding:10px 16px;font-weight:600;\
                      border-radius:var(--radius);text-decoration:none";
const CELL: &str = "padding:8px 0;border-top:1px solid var(--line)";
const LABEL: &str = "padding-right:16px;font-weight:normal;color:var(--text-3);word-break:normal";

/// The colour scheme of an email's header.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tone<'a> {
    Down,
    Warning,
    Up,
    Neutral,
    /// Uses a status page's brand colour, or the default accent colour if it has none.
    Page(Option<&'a str>),
}

impl Tone<'_> {
    fn style(self) -> String {
        match self {
            Self::Down => light("background:var(--alarm);color:var(--on-alarm)"),
            Self::Warning => light("background:var(--degraded-soft);color:var(--degraded)"),
            Self::Up => light("background:var(--up-ground);color:var(--up)"),
            Self::Neutral => light("background:var(--nav);color:var(--nav-strong)"),
            Self::Page(colour) => {
                let edge = colour.unwrap_or("var(--accent)");
                light(&format!("border-top:6px solid {edge};padding-bottom:0"))
            }
        }
    }
}

/// The content of an HTML email.
#[derive(Debug)]
pub struct Mail<'a> {
    pub tone: Tone<'a>,
    /// A short caption shown above the title.
    pub label: &'a str,
    pub title: &'a str,
    pub body: Markup,
    /// Explains why the recipient is receiving the email.
    pub footer: &'a str,
}

impl Mail<'_> {
    pub fn html(&self) -> String {
        let page = html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    meta name="color-scheme" content="light";
                    title { (self.title) }
                }
                body style=(light("margin:0;background:var(--ground)")) {
                    (layout("background:var(--ground)", &html! {
                        tr { td align="center" style="padding:24px 12px" { (self.column()) } }
                    }))
                }
            }
        };
        page.into_string()
    }

    fn column(&self) -> Markup {
        let card = html! {
            tr { td style={ "padding:20px 24px;" (self.tone.style()) } {
                div style="font-size:13px;font-weight:700;letter-spacing:.04em" { (self.label) }
                h1 style="margin:2px 0 0;font-size:22px;line-height:1.3" { (self.title) }
            } }
            tr { td style="padding:8px 24px 16px" { (self.body) } }
        };
        let footer = light("padding:16px 24px;font-size:13px;color:var(--text-3)");
        layout(
            &format!("max-width:600px;text-align:left;{FONT}"),
            &html! {
                tr { td { (layout(&format!("{CARD};{FONT}"), &card)) } }
                tr { td style=(footer) { (self.footer) } }
            },
        )
    }
}

fn layout(style: &str, rows: &Markup) -> Markup {
    html! { table role="presentation" width="100%" cellpadding="0" cellspacing="0" style=(light(style)) { (rows) } }
}

/// Renders `(label, URL)` pairs as buttons, with the first styled as the primary action.
pub fn buttons(links: &[(&str, String)]) -> Markup {
    let main = "background:var(--accent);color:var(--on-accent);border:1px solid var(--accent)";
    let other = "color:var(--text);border:1px solid var(--line-field)";
    html! {
        @if !links.is_empty() {
            p style="margin:16px 0" {
                @for (place, (label, url)) in links.iter().enumerate() {
                    a href=(url) style=(light(&format!("{BUTTON};{}", if place == 0 { main } else { other }))) { (label) } " "
                }
            }
        }
    }
}

/// Renders a table with one row per `(label, value)` pair.
pub fn facts<'a>(rows: impl IntoIterator<Item = (&'a str, &'a str)>) -> Markup {
    let (label_style, value_style) = (light(&format!("{CELL};{LABEL}")), light(CELL));
    html! {
        table width="100%" cellpadding="0" cellspacing="0" style=(light(FONT)) {
            @for (label, value) in rows {
                tr {
                    th scope="row" align="left" valign="top" width="25%" style=(label_style) { (label) }
                    td valign="top" style=(value_style) { (value) }
                }
            }
        }
    }
}

/// Renders a list with a heading, or nothing if `items` is empty.
pub fn list(title: &str, items: &[impl maud::Render]) -> Markup {
    let style = light(CELL);
    html! {
        @if !items.is_empty() {
            h2 style="margin:20px 0 6px;font-size:15px" { (title) }
            ul style="margin:0;padding:0;list-style:none" {
                @for item in items { li style={ "margin:0;" (style) } { (item) } }
            }
        }
    }
}

//! Building blocks for HTML emails, using tables and inline styles with no external resources.

use super::inline_css_vars;
use maud::{DOCTYPE, Html, html};

const FONT_STYLE: &str = "font:15px/1.5 -apple-system,'Segoe UI',Roboto,Helvetica,Arial,sans-serif;\
                    color:var(--text);word-break:break-word";
const CARD_STYLE: &str = "background:var(--surface);border:1px solid var(--line);\
                    border-radius:var(--radius-l);overflow:hidden";
const BUTTON_STYLE: &str = "display:inline-block;margin:0 8px 8px 0;padding:10px 16px;font-weight:600;\
                      border-radius:var(--radius);text-decoration:none";
const CELL_STYLE: &str = "padding:8px 0;border-top:1px solid var(--line)";
const HEADING_STYLE: &str = "margin:20px 0 6px;font-size:15px";
const CODE_STYLE: &str = "padding:10px 12px;font:13px/1.5 Menlo,Consolas,monospace;\
                          background:var(--sunken);border-radius:var(--radius)";
const LABEL_STYLE: &str =
    "padding-right:16px;font-weight:normal;color:var(--text-3);word-break:normal";

/// The colour scheme of an email's header.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tone<'a> {
    Down,
    Warning,
    Up,
    Neutral,
    /// Uses a status page's brand colour, or the default accent colour if it has none.
    StatusPage(Option<&'a str>),
}

impl Tone<'_> {
    fn style(self) -> String {
        match self {
            Self::Down => inline_css_vars("background:var(--alarm);color:var(--on-alarm)"),
            Self::Warning => {
                inline_css_vars("background:var(--degraded-soft);color:var(--degraded)")
            }
            Self::Up => inline_css_vars("background:var(--up-ground);color:var(--up)"),
            Self::Neutral => inline_css_vars("background:var(--nav);color:var(--nav-strong)"),
            Self::StatusPage(colour) => {
                let border_colour = colour.unwrap_or("var(--accent)");
                inline_css_vars(&format!("border-top:6px solid {border_colour};padding-bottom:0"))
            }
        }
    }
}

/// The content of an HTML email.
#[derive(Debug)]
pub struct HtmlEmail<'a> {
    pub tone: Tone<'a>,
    /// A short caption shown above the title.
    pub label: &'a str,
    pub title: &'a str,
    pub body: Html,
    /// Explains why the recipient is receiving the email.
    pub footer: &'a str,
}

impl HtmlEmail<'_> {
    pub fn render(&self) -> String {
        let page = html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    meta name="color-scheme" content="light";
                    title { (self.title) }
                }
                body style=(inline_css_vars("margin:0;background:var(--ground)")) {
                    (layout_table("background:var(--ground)", &html! {
                        tr { td align="center" style="padding:24px 12px" { div role="main" { (self.content_column()) } } }
                    }))
                }
            }
        };
        page.into_string()
    }

    fn content_column(&self) -> Html {
        let card = html! {
            tr { td style={ "padding:20px 24px;" (self.tone.style()) } {
                div style="font-size:13px;font-weight:700;letter-spacing:.04em" { (self.label) }
                h1 style="margin:2px 0 0;font-size:22px;line-height:1.3" { (self.title) }
            } }
            tr { td style="padding:8px 24px 16px" { (self.body) } }
        };
        let footer = inline_css_vars("padding:16px 24px;font-size:13px;color:var(--text-3)");
        layout_table(
            &format!("max-width:600px;margin:0 auto;text-align:left;{FONT_STYLE}"),
            &html! {
                tr { td { (layout_table(&format!("{CARD_STYLE};{FONT_STYLE}"), &card)) } }
                tr { td style=(footer) { (self.footer) } }
            },
        )
    }
}

fn layout_table(style: &str, rows: &Html) -> Html {
    html! { table role="presentation" width="100%" cellpadding="0" cellspacing="0" style=(inline_css_vars(style)) { (rows) } }
}

/// Renders `(label, URL)` pairs as buttons, with the first styled as the primary action.
pub fn buttons(links: &[(&str, String)]) -> Html {
    let primary = "background:var(--accent);color:var(--on-accent);border:1px solid var(--accent)";
    let secondary = "color:var(--text);border:1px solid var(--line-field)";
    html! {
        @if !links.is_empty() {
            p style="margin:16px 0" {
                @for (index, (label, url)) in links.iter().enumerate() {
                    a href=(url) style=(inline_css_vars(&format!("{BUTTON_STYLE};{}", if index == 0 { primary } else { secondary }))) { (label) } " "
                }
            }
        }
    }
}

/// Renders a table with one row per `(label, value)` pair.
pub fn details_table<'a>(rows: impl IntoIterator<Item = (&'a str, &'a str)>) -> Html {
    let label_style = inline_css_vars(&format!("{CELL_STYLE};{LABEL_STYLE}"));
    let value_style = inline_css_vars(CELL_STYLE);
    html! {
        table width="100%" cellpadding="0" cellspacing="0" style=(inline_css_vars(FONT_STYLE)) {
            @for (label, value) in rows {
                tr {
                    th scope="row" align="left" valign="top" width="25%" style=(label_style) { (label) }
                    td valign="top" style=(value_style) { (value) }
                }
            }
        }
    }
}

/// Renders quoted output in a monospace font, with a heading.
pub fn code_block(title: &str, text: &str) -> Html {
    html! {
        h2 style=(HEADING_STYLE) { (title) }
        div style=(inline_css_vars(CODE_STYLE)) { (text) }
    }
}

/// Renders a list with a heading, or nothing if `items` is empty.
pub fn render_list(title: &str, items: &[impl maud::ToHtml]) -> Html {
    let style = inline_css_vars(CELL_STYLE);
    html! {
        @if !items.is_empty() {
            h2 style=(HEADING_STYLE) { (title) }
            ul style="margin:0;padding:0;list-style:none" {
                @for item in items { li style={ "margin:0;" (style) } { (item) } }
            }
        }
    }
}

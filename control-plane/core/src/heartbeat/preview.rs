//! Recognises requests that only preview a ping URL, for example because it was pasted into a chat.

/// The names in the `User-Agent` of link preview services and crawlers, in lower case.
///
/// Generic words such as `bot` and the names of HTTP libraries don't belong here, because jobs use
/// them too.
const PREVIEW_AGENTS: &[&str] = &[
    "applebot",
    "bingbot",
    "bingpreview",
    "bitlybot",
    "cardyb",
    "developers.google.com/+/web/snippet",
    "discordbot",
    "discourse forum onebox",
    "duckduckbot",
    "embedly",
    "facebookexternalhit",
    "facebot",
    "google-pagerenderer",
    "google-safety",
    "googlebot",
    "googleimageproxy",
    "googlemessages",
    "iframely",
    "kakaotalk-scrap",
    "linkedinbot",
    "mastodon",
    "mattermost-bot",
    "meta-externalagent",
    "meta-externalfetcher",
    "microsoft office",
    "microsoftpreview",
    "ms-office",
    "nextcloud opengraph crawler",
    "nextcloud server crawler",
    "notionembedder",
    "pinterestbot",
    "redditbot",
    "rocket.chat",
    "skypeuripreview",
    "slack-imgproxy",
    "slackbot",
    "slackbot-linkexpanding",
    "snap url preview service",
    "synapse (bot",
    "telegrambot",
    "twitterbot",
    "viber",
    "vkshare",
    "webexteams",
    "whatsapp",
    "yahoomailproxy",
    "yandexbot",
    "zulipurlpreview",
];

/// Returns `true` if a request header identifies a preview service or a browser's prefetch. `name`
/// must be in lower case.
pub fn is_preview_header(name: &str, value: &[u8]) -> bool {
    let markers = match name {
        "user-agent" => PREVIEW_AGENTS,
        "sec-purpose" | "purpose" | "x-purpose" | "x-moz" => &["prefetch", "prerender", "preview"],
        _ => return false,
    };
    let value = String::from_utf8_lossy(value).to_ascii_lowercase();
    markers.iter().any(|marker| contains_word(&value, marker))
}

/// Matches only whole names, so that a job called `whatsapp-backup` can still send pings.
fn contains_word(text: &str, word: &str) -> bool {
    let is_name_char = |c: char| c.is_ascii_alphanumeric() || "-_".contains(c);
    text.match_indices(word).any(|(start, _)| {
        !text[..start].ends_with(is_name_char)
            && !text[start + word.len()..].starts_with(is_name_char)
    })
}

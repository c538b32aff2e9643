//! Generates a page's brand colour CSS and its additions to the default Content Security Policy.

use base64::prelude::{BASE64_STANDARD, Engine};
use http::header::{CONTENT_SECURITY_POLICY, X_FRAME_OPTIONS};
use http::{HeaderMap, HeaderValue};
use hyperverge_control_core::status_page::{Appearance, Colour};
use sha2::{Digest, Sha256};

/// The lowest-contrast backgrounds in `status.css`, for the light and dark themes.
const BACKGROUNDS: [Colour; 2] = [Colour([0xf6, 0xf7, 0xf9]), Colour([0x14, 0x17, 0x1b])];

pub(super) fn brand_css(appearance: &Appearance) -> Option<String> {
    let colour = appearance.colour()?;
    let [light, dark] = BACKGROUNDS.map(|background| colour.readable_on(background));
    Some(format!(":root{{--brand:{colour};--link:light-dark({light},{dark})}}"))
}

/// A response extension that relaxes the Content Security Policy for one page.
#[derive(Debug, Clone)]
pub struct PagePolicy {
    style_hash: Option<String>,
    frame_ancestors: String,
}

impl PagePolicy {
    pub(super) fn from_appearance(appearance: &Appearance) -> Self {
        Self {
            style_hash: brand_css(appearance).as_deref().map(sha256_base64),
            frame_ancestors: appearance.embed_in.join(" "),
        }
    }

    /// Creates a policy that allows the given inline style sheet.
    pub fn with_style(style: &str) -> Self {
        Self { style_hash: Some(sha256_base64(style)), frame_ancestors: String::new() }
    }

    /// Sets the security headers to `default_policy` plus this page's exceptions.
    pub fn apply(&self, default_policy: &str, headers: &mut HeaderMap) {
        let mut policy = default_policy.to_owned();
        if let Some(hash) = &self.style_hash {
            policy = policy.replace("style-src", &format!("style-src 'sha256-{hash}'"));
        }
        if !self.frame_ancestors.is_empty() {
            policy = policy.replace(
                "frame-ancestors 'none'",
                &format!("frame-ancestors {}", self.frame_ancestors),
            );
            headers.remove(X_FRAME_OPTIONS);
        }
        if let Ok(policy) = HeaderValue::try_from(policy) {
            headers.insert(CONTENT_SECURITY_POLICY, policy);
        }
    }
}

fn sha256_base64(style: &str) -> String {
    BASE64_STANDARD.encode(Sha256::digest(style))
}

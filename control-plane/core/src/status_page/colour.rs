//! A status page's brand colour, and shades of it with enough contrast for text.

use std::fmt;

/// Minimum contrast ratio for text, slightly above the 4.5 that WCAG requires.
const MIN_CONTRAST: f64 = 4.6;
/// Number of shades to try between a colour and black or white.
const SHADE_COUNT: u32 = 50;

/// An RGB colour.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Colour(pub [u8; 3]);

impl Colour {
    /// Parses a hex colour such as `#0a7c5a` or `#0a5`. The `#` is optional.
    pub fn parse(text: &str) -> Option<Self> {
        let digits = text.trim().trim_start_matches('#').chars();
        let digits: Vec<u8> =
            digits.map(|c| u8::try_from(c.to_digit(16)?).ok()).collect::<Option<_>>()?;
        match digits.len() {
            3 => Some(Self([0, 1, 2].map(|i| digits[i] * 17))),
            6 => Some(Self([0, 2, 4].map(|i| digits[i] * 16 + digits[i + 1]))),
            _ => None,
        }
    }

    /// Returns the closest shade of this colour that is readable on `background`.
    pub fn readable_on(self, background: Self) -> Self {
        let blend_target: u8 = if background.luminance() > 0.5 { 0 } else { 255 };
        let shade = |step: u32| {
            let mix = |channel: u8| {
                (u32::from(channel) * (SHADE_COUNT - step) + u32::from(blend_target) * step)
                    / SHADE_COUNT
            };
            Self(self.0.map(|channel| u8::try_from(mix(channel)).unwrap_or(blend_target)))
        };
        (0..SHADE_COUNT)
            .map(shade)
            .find(|candidate| candidate.contrast_ratio(background) >= MIN_CONTRAST)
            .unwrap_or(Self([blend_target; 3]))
    }

    fn contrast_ratio(self, other: Self) -> f64 {
        let ratio = (self.luminance() + 0.05) / (other.luminance() + 0.05);
        ratio.max(ratio.recip())
    }

    /// Returns the relative luminance, as defined by WCAG 2.
    fn luminance(self) -> f64 {
        let [red, green, blue] = self.0.map(|value| match f64::from(value) / 255.0 {
            channel if channel <= 0.04045 => channel / 12.92,
            channel => ((channel + 0.055) / 1.055).powf(2.4),
        });
        0.2126 * red + 0.7152 * green + 0.0722 * blue
    }
}

impl fmt::Display for Colour {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [red, green, blue] = self.0;
        write!(f, "#{red:02x}{green:02x}{blue:02x}")
    }
}

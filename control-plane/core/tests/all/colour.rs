//! Tests the contrast of link colours on status pages.

use hyperverge_control_core::status_page::Colour;

/// Returns the WCAG 2.0 relative luminance plus the 0.05 allowance for flare.
fn adjusted_luminance(Colour(channels): Colour) -> f64 {
    let linear = |c: f64| if c <= 0.03928 { c / 12.92 } else { ((c + 0.055) / 1.055).powf(2.4) };
    let weighted = channels.into_iter().zip([0.2126, 0.7152, 0.0722]);
    0.05 + weighted.map(|(c, weight)| weight * linear(f64::from(c) / 255.0)).sum::<f64>()
}

#[test]
fn link_colour_is_adjusted_only_when_contrast_is_too_low() {
    for background in [Colour([246, 247, 249]), Colour([20, 23, 27])] {
        let contrast = |foreground| {
            (adjusted_luminance(foreground) / adjusted_luminance(background)).ln().abs().exp()
        };
        for rgb in 0..0x1000 {
            let colour = Colour::parse(&format!("{rgb:03x}")).expect("a colour");
            let shade = colour.readable_on(background);
            assert!(contrast(shade) >= 4.5, "{colour} on {background}");
            assert!(contrast(colour) < 5.0 || shade == colour, "{colour} on {background}");
        }
    }
}

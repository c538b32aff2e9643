//! Tests the contrast of link colours on status pages.

use hyperverge_control_core::status_page::Colour;

/// Returns the WCAG 2.0 relative luminance plus the 0.05 allowance for flare.
fn brightness(Colour(channels): Colour) -> f64 {
    let linear = |c: f64| if c <= 0.03928 { c / 12.92 } else { ((c + 0.055) / 1.055).powf(2.4) };
    let weighted = channels.into_iter().zip([0.2126, 0.7152, 0.0722]);
    0.05 + weighted.map(|(c, weight)| weight * linear(f64::from(c) / 255.0)).sum::<f64>()
}

#[test]
fn every_short_colour_has_a_readable_shade_and_a_readable_one_stays() {
    for ground in [Colour([246, 247, 249]), Colour([20, 23, 27])] {
        let contrast = |one| (brightness(one) / brightness(ground)).ln().abs().exp();
        for number in 0..0x1000 {
            let colour = Colour::read(&format!("{number:03x}")).expect("a colour");
            let shade = colour.readable_on(ground);
            assert!(contrast(shade) >= 4.5, "{colour} on {ground}");
            assert!(contrast(colour) < 5.0 || shade == colour, "{colour} on {ground}");
        }
    }
}

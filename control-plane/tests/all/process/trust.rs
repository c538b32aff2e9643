//! Validation of `[tls] ca_file`. `tests/system/trust.rs` tests it against real receivers.

use crate::support::program::Place;

#[test]
fn check_config_names_a_ca_file_that_cannot_be_used() {
    let place = Place::new();
    std::fs::write(place.at("empty.pem"), "").unwrap();
    for (name, problem) in [
        ("missing.pem", "No such file"),
        ("empty.pem", "must hold 1 to 1024 certificates in PEM form"),
    ] {
        let file = place.at(name);
        let checked =
            place.run(&["check-config"], &[("HYPERVERGE_TLS__CA_FILE", file.as_str())], "");
        assert_eq!(checked.code, Some(1), "{checked:?}");
        assert!(checked.stderr.contains("HYPERVERGE_TLS__CA_FILE: tls.ca_file: "), "{checked:?}");
        assert!(checked.stderr.contains(&file) && checked.stderr.contains(problem), "{checked:?}");
    }
}

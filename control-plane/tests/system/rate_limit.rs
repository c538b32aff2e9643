//! The CLI waits when the control plane rate-limits it.

use crate::support::client::Site;
use crate::support::rate_limit::{LOW, api_token, refusal};
use std::process::Command;

#[test]
fn command_line_waits_for_the_rate_limit() {
    let site = Site::new();
    let program = site.serve(&LOW);
    let owner = site.organisation(&program, "first");
    let token = api_token(&owner, "script");
    let programs =
        std::env::var("HYPERVERGE_TEST_BIN_DIR").expect("run the tests by `make test-system`");
    let mut export = Command::new(format!("{programs}/hyperverge"));
    export.arg("export").env_clear().env("HYPERVERGE_TOKEN", &token);
    export.env("HYPERVERGE_URL", format!("http://{}", program.address));
    refusal(|_| owner.with_token(&token).get("/monitors"));
    // `export` fetches five lists, so it has to wait for the rate limit.
    let output = export.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    assert!(!program.get("/metrics").1.contains("limited_total{limit=\"token\"} 1\n"));
}

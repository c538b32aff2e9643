//! The CLI waits when the control plane rate-limits it.

use crate::support::client::TestSite;
use crate::support::rate_limit::{LOW_RATE_LIMITS, create_api_token, send_until_rate_limited};
use std::process::Command;

#[test]
fn cli_retries_when_rate_limited() {
    let site = TestSite::new();
    let server = site.serve(&LOW_RATE_LIMITS);
    let owner = site.create_organisation(&server, "first");
    let token = create_api_token(&owner, "script");
    let bin_dir =
        std::env::var("HYPERVERGE_TEST_BIN_DIR").expect("run the tests by `make test-system`");
    let mut export = Command::new(format!("{bin_dir}/hyperverge"));
    export.arg("export").env_clear().env("HYPERVERGE_TOKEN", &token);
    export.env("HYPERVERGE_URL", format!("http://{}", server.address));
    send_until_rate_limited(|_| owner.with_token(&token).get("/monitors"));
    // `export` fetches five lists, so it has to wait for the rate limit.
    let output = export.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    assert!(!server.get("/metrics").1.contains("limited_total{limit=\"token\"} 1\n"));
}

//! Entry point of the `hyperverge` CLI, which parses the arguments, runs the command and reports
//! any error. The commands are defined in the library's `command` module.

use hyperverge_cli::command::Arguments;
use hyperverge_cli::print::{ensure_written, report_error};
use std::process::ExitCode;
use std::time::Duration;

/// How long to wait for background work at exit. A DNS lookup can't be cancelled, and may still be
/// running after the command has completed through a proxy.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);

fn main() -> std::io::Result<ExitCode> {
    let runtime = tokio::runtime::Runtime::new()?;
    let code = runtime.block_on(run());
    runtime.shutdown_timeout(SHUTDOWN_TIMEOUT);
    #[cfg(unix)]
    hyperverge_platform::ownership::hand_back();
    Ok(code)
}

async fn run() -> ExitCode {
    let arguments = Arguments::from_command_line();
    // Windows consoles print escape sequences literally by default. This does nothing elsewhere.
    anstyle_query::windows::enable_ansi_colors();
    // Ignore the error, which only means that a provider is already installed.
    hyperverge_trust::crypto_provider().install_default().ok();
    match arguments.run().await.and_then(|code| ensure_written().map(|()| code)) {
        Ok(code) => code,
        Err(error) => report_error(&error),
    }
}

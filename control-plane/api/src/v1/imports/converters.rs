//! Spawns a child process for each upload, and kills it if the request is cancelled.

use super::{ImportRequest, Refusal};
use crate::Problem;
use crate::limits::{IMPORT_PROCESSES, IMPORT_RESULT_BYTES, IMPORT_TIME};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_import::upload::TOO_LARGE;
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use std::io;
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::Stdio;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::process::Command;
use tokio::sync::Semaphore;

type Conversion = Result<Box<RawValue>, Refusal>;

/// Limits concurrent conversions. Each organisation may only run one at a time, so that it can't
/// starve the others.
#[derive(Debug)]
pub(crate) struct Converters {
    places: Semaphore,
    turns: Mutex<BTreeMap<OrganisationId, Weak<Semaphore>>>,
}

impl Default for Converters {
    fn default() -> Self {
        Self { places: Semaphore::new(IMPORT_PROCESSES), turns: Mutex::default() }
    }
}

impl Converters {
    pub(super) async fn run(
        &self,
        program: &Path,
        organisation: OrganisationId,
        request: ImportRequest,
    ) -> Result<Conversion, Problem> {
        let input = serde_json::to_vec(&request).map_err(Problem::internal)?;
        drop(request);

        let turn = self.turn_of(organisation);
        let _turn = turn.acquire().await.map_err(Problem::internal)?;
        let _place = self.places.acquire().await.map_err(Problem::internal)?;

        let done = tokio::time::timeout(IMPORT_TIME, convert(program, input)).await;
        let done = done.unwrap_or(Ok(None)).map_err(Problem::internal)?;
        let too_large = || Refusal::new("files", format!("cannot be imported: {TOO_LARGE}"));
        Ok(done.unwrap_or_else(|| Err(too_large())))
    }

    fn turn_of(&self, organisation: OrganisationId) -> Arc<Semaphore> {
        let mut turns = self.turns.lock().unwrap_or_else(PoisonError::into_inner);
        turns.retain(|_, turn| turn.strong_count() > 0);
        turns.get(&organisation).and_then(Weak::upgrade).unwrap_or_else(|| {
            let turn = Arc::new(Semaphore::new(1));
            turns.insert(organisation, Arc::downgrade(&turn));
            turn
        })
    }
}

/// Runs a conversion in a child process. Returns `None` if the child exceeds a resource limit.
async fn convert(program: &Path, input: Vec<u8>) -> io::Result<Option<Conversion>> {
    let mut command = Command::new(program);
    command.arg("convert-upload").env_clear().kill_on_drop(true);
    // Discard stderr, because crash messages may contain parts of the upload.
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut child = command.spawn()?;

    if let Some(mut stdin) = child.stdin.take() {
        // Ignore write errors. If the child exits early, its exit status gives the cause.
        stdin.write_all(&input).await.ok();
    }
    drop(input);

    let mut output = Vec::new();
    if let Some(stdout) = child.stdout.take() {
        stdout.take(IMPORT_RESULT_BYTES).read_to_end(&mut output).await?;
    }
    if output.len() as u64 == IMPORT_RESULT_BYTES {
        return Ok(None);
    }

    match child.wait().await? {
        status if status.success() => Ok(Some(serde_json::from_slice(&output)?)),
        status if status.signal().is_some() => Ok(None),
        status => Err(io::Error::other(format!("the conversion ended with {status}"))),
    }
}

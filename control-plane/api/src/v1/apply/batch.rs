//! Applies monitors in batches to keep the transaction short, because SQLite cannot store check
//! results while it is open.
//!
//! Most monitors in a large request are new or unchanged, and these are handled with a few bulk
//! statements. All other resources are applied individually by `one.rs`.

use super::one::{self, Work};
use super::request::Resource;
use super::{Kind, Put, unchanged};
use crate::Problem;
use crate::limits::BULK_BATCH_BYTES;
use crate::v1::monitors::{Monitors, NewMonitors};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_store::audit::Changes;
use hyperverge_control_store::sources::{self, Owner};
use hyperverge_control_store::{Tx, monitors};
use hyperverge_protocol::names::to_slug;
use std::collections::BTreeMap;

pub(super) struct Batch<'a> {
    work: Work<'a>,
    /// Maps a name to the ID and revision of the monitor last applied from the same files, or to
    /// `None` if the name is unused.
    known: BTreeMap<String, Option<(MonitorId, i64)>>,
    new: NewMonitors,
    /// Total size of the pending monitors in the request body.
    bytes: usize,
}

impl<'a> Batch<'a> {
    pub(super) fn new(work: Work<'a>) -> Self {
        Self { work, known: BTreeMap::new(), new: NewMonitors::default(), bytes: 0 }
    }

    /// Prefetches the stored monitors with the same names as the `upcoming` resources.
    pub(super) async fn read(
        &mut self,
        tx: &mut Tx,
        kind: Kind,
        next: Vec<&Resource>,
    ) -> Result<(), Problem> {
        self.known.clear();
        // Skip prefetching if there is a rename, because it can modify other monitors too.
        if kind != Kind::Monitor || next.iter().any(|one| one.renamed_from.is_some()) {
            return Ok(());
        }

        let Work { caller, wanted, .. } = self.work;
        let names = unchanged::names(next.into_iter());
        let ids = monitors::ids_by_name(tx, caller.organisation, names.clone()).await?;
        let free = names.into_iter().filter(|name| !ids.contains_key(name));
        self.known.extend(free.map(|name| (name, None)));

        let (resources, owner) = ((kind.as_ref(), ids.into_values().collect()), self.owner());
        let own =
            sources::find_unchanged(tx, caller.organisation, resources, (&owner, &wanted.paths)).await?;
        let own = monitors::revisions_by_name(tx, caller.organisation, own).await?;
        self.known.extend(own.into_iter().map(|(name, revision)| (name, Some(revision))));
        Ok(())
    }

    /// Creates or updates a resource. New monitors are buffered until [`Self::flush`].
    pub(super) async fn put(
        &mut self,
        tx: &mut Tx,
        kind: Kind,
        index: usize,
        resource: &Resource,
    ) -> Result<Put, Problem> {
        let Work { api, caller, unchanged, .. } = self.work;
        let name = to_slug(resource.name.clone());
        match self.known.remove(&name) {
            Some(None) => {
                let draft = Monitors::draft(&resource.body()?)?;
                if self.bytes > BULK_BATCH_BYTES || self.new.has_parent_of(&draft.value) {
                    self.write(tx).await?;
                }
                self.bytes += resource.size();
                return self.new.add(tx, api, caller, draft).await;
            }
            Some(Some(stored @ (id, _))) if unchanged.get(&index) == Some(&stored) => {
                return Ok(Put {
                    id: Some(id.as_uuid()),
                    name,
                    is_new: false,
                    changes: Changes::new(),
                });
            }
            _ => {}
        }

        self.write(tx).await?;
        let put = one::put(tx, self.work, kind, resource).await?;
        if put.is_new {
            // Reset the buffer, because its cached monitor count does not include the monitor just
            // created.
            self.new = NewMonitors::default();
        }
        Ok(put)
    }

    /// Inserts the buffered monitors.
    pub(super) async fn write(&mut self, tx: &mut Tx) -> Result<(), Problem> {
        let Work { api, caller, wanted, .. } = self.work;
        let ids = self.new.write(tx, api, caller).await?;
        self.bytes = 0;
        let (resources, owner) = ((Kind::Monitor.as_ref(), &*ids), self.owner());
        Ok(sources::set_owner(tx, caller.organisation, resources, (&owner, &wanted.paths)).await?)
    }

    fn owner(&self) -> Owner {
        let wanted = self.work.wanted;
        Owner { source: wanted.source.clone(), repository: wanted.repository.clone() }
    }
}

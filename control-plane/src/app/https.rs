//! Starts automatic HTTPS, if it is configured.

use super::tasks::Tasks;
use crate::acme::{self, Renewals};
use crate::server::{Listener, SelfSigned};
use hyperverge_control_base::roles::{Role, Roles};
use hyperverge_control_services::shared::Shared;
use std::sync::Arc;

/// Returns all listeners that this process serves, including `main`.
pub(super) async fn start(
    shared: &Arc<Shared>,
    roles: &Roles,
    main: Listener,
    self_signed: &Arc<SelfSigned>,
    tasks: &mut Tasks,
) -> anyhow::Result<Vec<Listener>> {
    if !roles.contains(Role::Api) || shared.settings().is_drill {
        return Ok(vec![main]);
    }
    if !shared.settings().acme.is_enabled() {
        acme::close_alerts(shared).await;
        return Ok(vec![main]);
    }

    let renewals = Renewals::load(shared.clone()).await?;
    let listeners = acme::add_listeners(main, &renewals, self_signed).await?;
    tasks.spawn("acme_lease", acme::keep_lease(shared.clone(), tasks.stop.clone()));
    tasks.spawn("acme", renewals.run(tasks.stop.clone()));
    Ok(listeners)
}

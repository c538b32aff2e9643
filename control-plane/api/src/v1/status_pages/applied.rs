//! Applies status pages defined in configuration files.

use super::body::{new_page, page_change};
use super::end;
use crate::input::JsonBody;
use crate::v1::apply::{Applied, Put};
use crate::{Api, Problem, resource};
use hyperverge_api_types as types;
use hyperverge_control_core::ids::StatusPageId;
use hyperverge_control_core::people::{Caller, Role};
use hyperverge_control_core::secrets::MARKER;
use hyperverge_control_store::Tx;
use hyperverge_control_store::status_pages::STATUS_PAGES;
use hyperverge_protocol::names::to_slug;
use serde_json::Value;

pub(in crate::v1) struct StatusPages;

impl Applied for StatusPages {
    type Id = StatusPageId;

    async fn put(
        tx: &mut Tx,
        api: &Api,
        caller: Caller,
        body: JsonBody,
        present: Option<StatusPageId>,
    ) -> Result<Put, Problem> {
        let mut wanted: Value = body.read()?;
        let name = to_slug(wanted["name"].as_str().unwrap_or_default().to_owned());

        // Reset fields that the file omits to their defaults, except for the password.
        let nothing = || Value::Array(Vec::new());
        for (field, usual) in [
            ("published", false.into()),
            ("host", "".into()),
            ("networks", nothing()),
            ("parts", nothing()),
            ("groups", nothing()),
            ("response_times", nothing()),
            ("maintenance", "hidden".into()),
            ("logo", "".into()),
            ("colour", "".into()),
            ("links", nothing()),
            ("embed_in", nothing()),
        ] {
            if wanted.get(field).is_none_or(Value::is_null) {
                wanted[field] = usual;
            }
        }

        let present = STATUS_PAGES.lock_optional(tx, caller.organisation, present).await?;
        let Some(row) = present else {
            let new = new_page(api, &body).await;
            let body = (|| new, |_| Err(Problem::not_found("status page")));
            return resource::put::<types::StatusPage>((tx, caller), name, None, body).await;
        };

        let stored = row.page.password.as_ref();
        // Ignore the password in a viewer's dry run, so that the result can't reveal whether a
        // guess is correct.
        if caller.role < Role::Editor && stored.is_some() {
            wanted["password"] = MARKER.into();
        }
        let change = page_change(api, &JsonBody(wanted.to_string().into()), row.id, stored).await?;
        let body = (|| Err(Problem::not_found("status page")), |_| Ok(change.1));
        resource::put::<types::StatusPage>((tx, caller), name, Some(row), body).await
    }

    async fn end(tx: &mut Tx, caller: Caller, id: StatusPageId) -> Result<Option<String>, Problem> {
        let Some(row) = STATUS_PAGES.lock(tx, caller.organisation, id).await? else {
            return Ok(None);
        };
        let name = row.page.name.clone();
        end(tx, caller, row).await?;
        Ok(Some(name))
    }
}

//! Applies status pages defined in configuration files.

use super::body::{parse_new_page, parse_page_change};
use super::delete_locked_page;
use crate::input::JsonBody;
use crate::v1::apply::{ManagedResource, UpsertOutcome};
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

impl ManagedResource for StatusPages {
    type Id = StatusPageId;

    async fn upsert(
        tx: &mut Tx,
        api: &Api,
        caller: Caller,
        body: JsonBody,
        existing_id: Option<StatusPageId>,
    ) -> Result<UpsertOutcome, Problem> {
        let mut desired_page: Value = body.parse()?;
        let name = to_slug(desired_page["name"].as_str().unwrap_or_default().to_owned());

        // Reset fields that the file omits to their defaults, except for the password.
        let empty_list = || Value::Array(Vec::new());
        for (field, default) in [
            ("published", false.into()),
            ("host", "".into()),
            ("networks", empty_list()),
            ("parts", empty_list()),
            ("groups", empty_list()),
            ("response_times", empty_list()),
            ("maintenance", "hidden".into()),
            ("logo", "".into()),
            ("colour", "".into()),
            ("links", empty_list()),
            ("embed_in", empty_list()),
        ] {
            if desired_page.get(field).is_none_or(Value::is_null) {
                desired_page[field] = default;
            }
        }

        let existing_row = STATUS_PAGES.lock_optional(tx, caller.organisation, existing_id).await?;
        let Some(row) = existing_row else {
            let draft = parse_new_page(api, &body).await;
            let parsers = (|| draft, |_| Err(Problem::not_found("status page")));
            return resource::upsert::<types::StatusPage>(tx, caller, name, None, parsers).await;
        };

        let stored_password = row.page.password.as_ref();
        // Ignore the password in a viewer's dry run, so that the result can't reveal whether a
        // guess is correct.
        if caller.role < Role::Editor && stored_password.is_some() {
            desired_page["password"] = MARKER.into();
        }
        let change = parse_page_change(
            api,
            &JsonBody(desired_page.to_string().into()),
            row.id,
            stored_password,
        )
        .await?;
        let parsers = (|| Err(Problem::not_found("status page")), |_| Ok(change.1));
        resource::upsert::<types::StatusPage>(tx, caller, name, Some(row), parsers).await
    }

    async fn delete(
        tx: &mut Tx,
        caller: Caller,
        id: StatusPageId,
    ) -> Result<Option<String>, Problem> {
        let Some(row) = STATUS_PAGES.lock(tx, caller.organisation, id).await? else {
            return Ok(None);
        };
        let name = row.page.name.clone();
        delete_locked_page(tx, caller, row).await?;
        Ok(Some(name))
    }
}

//! Password authentication, with backoff after failed attempts.

use super::factor::{self, Code};
use crate::{Api, Problem};
use hyperverge_api_types as types;
use hyperverge_control_core::client_address::Network;
use hyperverge_control_core::people::email;
use hyperverge_control_services::auth::methods;
use hyperverge_control_services::auth::throttle::{AttemptOrigin, Throttle};
use hyperverge_control_store::audit::{self, Author, Diff, Field};
use hyperverge_control_store::users::{self, User};
use hyperverge_control_store::{Tx, known_addresses};

/// Verifies the credentials and returns the user, recording `network` as known for their account.
/// Failed attempts are counted by `throttle`.
pub(in crate::v1) async fn recognise(
    api: &Api,
    throttle: &Throttle,
    network: Network,
    credentials: types::Credentials,
) -> Result<User, Problem> {
    // Treat a malformed email address like an unknown one, so that the response and its timing are
    // identical.
    let account = email::normalise(&credentials.email).unwrap_or_default();
    let mut tx = api.shared.store.read().await?;
    let is_known = known_addresses::contains(&mut tx, &account, network).await?;
    let (user, stored) = users::find_by_email(&mut tx, &account).await?.unzip();
    let barrier = match &user {
        Some(user) => password_barrier(api, &mut tx, user).await?,
        None => None,
    };
    drop(tx);

    let origin = AttemptOrigin { account, network, is_known };
    throttle
        .try_attempt(&origin, hyperverge_control_base::clock::monotonic())
        .map_err(Problem::too_many_requests)?;
    let matches = api.passwords.verify(credentials.password, stored, is_known).await;
    let matches = matches.inspect_err(|_| throttle.cancel_attempt(&origin))?;

    let wrong = Problem::unauthenticated("e-mail or password is wrong");
    let failed = |problem| {
        throttle.record_failure(&origin, hyperverge_control_base::clock::monotonic());
        Err(problem)
    };
    let Some(user) = user else { return failed(wrong) };
    let (reason, problem) = match barrier {
        _ if !matches => ("wrong password", wrong),
        Some(why) => (why, Problem::forbidden(why)),
        None => {
            let code = factor::require(api, &user, credentials.code.as_deref()).await;
            match code.inspect_err(|_| throttle.cancel_attempt(&origin))? {
                Code::Good => {
                    throttle.record_success(&origin);
                    return remember(api, user, network).await;
                }
                Code::Missing => {
                    throttle.cancel_attempt(&origin);
                    return Err(factor::missing());
                }
                Code::Wrong => ("wrong code", factor::wrong()),
            }
        }
    };

    let mut tx = api.shared.store.begin().await?;
    let changes = Diff::added(&[Field::Method("password"), Field::Reason(reason)]);
    audit::record_rejected_sign_in(&mut tx, &Author::from_user(&user, network), changes).await?;
    tx.commit().await?;
    failed(problem)
}

/// Returns the reason, if any, that the user cannot sign in even with the correct password.
pub(in crate::v1) async fn password_barrier(
    api: &Api,
    tx: &mut Tx,
    user: &User,
) -> Result<Option<&'static str>, Problem> {
    if !methods::allows_passwords(tx, &api.shared.settings().oidc, user.organisation).await? {
        return Ok(Some(super::PASSWORDS_OFF));
    }
    let why =
        "the sign-in provider has suspended this account; sign in through it, or ask an admin";
    Ok(users::active_role(tx, user.organisation, user.id).await?.is_none().then_some(why))
}

async fn remember(api: &Api, user: User, network: Network) -> Result<User, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let now = tx.now().await?;
    known_addresses::record_sign_in(&mut tx, user.organisation, user.id, network, now).await?;
    tx.commit().await?;
    Ok(user)
}

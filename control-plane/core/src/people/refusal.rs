//! Reasons for denying access to an SSO user. The messages appear on the sign-in page and in the
//! audit log.

/// The reason that an SSO sign-in was denied. The message suggests how to fix the problem.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum DenialReason {
    #[error("none of your groups may use HyperVerge; ask for a role")]
    NoRole,
    #[error(
        "your account is not in a domain that may use HyperVerge, or its address is not verified"
    )]
    DomainNotAllowed,
    #[error(
        "you have too many groups, so the sign-in provider lists none; its administrator can use \
         app roles, or send only the groups that are assigned to the application"
    )]
    TooManyGroups,
    #[error("the sign-in provider did not say which groups you have; try again")]
    GroupsUnavailable,
    #[error("the sign-in provider sent no usable e-mail address; it may need the scope `email`")]
    MissingEmail,
    #[error(
        "an account with your address exists, and is not linked to this sign-in; sign in with \
         its password and link it under Settings, or ask an admin to link it"
    )]
    NotLinked,
    #[error("your account belongs to an organisation that does not use this sign-in provider")]
    OtherOrganisation,
    #[error("this sign-in is linked to another account")]
    LinkedToAnother,
    #[error("the organisation has as many people as it may have")]
    TooManyUsers,
}

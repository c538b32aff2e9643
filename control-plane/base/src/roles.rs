//! The four control plane roles, and the set of roles that a process runs.

use clap::ValueEnum;
use std::collections::BTreeSet;

/// A service that a control plane process can run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum Role {
    /// Serves the REST API, web console and status pages.
    Api,
    /// Accepts agent connections and ingests their results.
    Gateway,
    /// Assigns monitors, detects offline agents, and manages incidents and retention.
    Scheduler,
    /// Delivers notifications.
    Notifier,
}

impl Role {
    const ALL: [Self; 4] = [Self::Api, Self::Gateway, Self::Scheduler, Self::Notifier];

    /// Returns the name used on the command line and in metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Api => "api",
            Self::Gateway => "gateway",
            Self::Scheduler => "scheduler",
            Self::Notifier => "notifier",
        }
    }

    /// Returns the default TCP port for a process that runs only this role.
    fn port(self) -> u16 {
        match self {
            Self::Api => 4000,
            Self::Gateway => 4004,
            Self::Scheduler => 4002,
            Self::Notifier => 4003,
        }
    }

    /// Returns the environment variable that sets the port for a process that runs only this role.
    ///
    /// It overrides `PORT`, so that all roles can share one environment.
    fn port_env_var(self) -> &'static str {
        match self {
            Self::Api | Self::Gateway => "PORT",
            Self::Scheduler => "SCHEDULER_PORT",
            Self::Notifier => "NOTIFIER_PORT",
        }
    }
}

/// The roles that this process runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Roles(BTreeSet<Role>);

impl Roles {
    /// Creates a set of roles. An empty list enables all roles.
    pub fn new(roles: &[Role]) -> Self {
        let roles: BTreeSet<_> = roles.iter().copied().collect();
        if roles.is_empty() { Self(Role::ALL.into()) } else { Self(roles) }
    }

    /// Returns `true` if this process runs `role`.
    pub fn contains(&self, role: Role) -> bool {
        self.0.contains(&role)
    }

    /// Returns `true` if this process signs assignments, and therefore needs the private assignment
    /// key.
    pub fn signs_assignments(&self) -> bool {
        self.contains(Role::Scheduler)
    }

    /// Returns the TCP port to use if none is configured. The API's port takes precedence if that
    /// role is enabled.
    pub fn default_port(&self) -> u16 {
        self.0.first().copied().unwrap_or(Role::Api).port()
    }

    /// Overwrites `PORT` in `environment` with the role-specific port variable, if that is set.
    pub fn apply_port_override(&self, environment: &mut Vec<(String, String)>) {
        let role = self.0.first().copied().unwrap_or(Role::Api);
        let role_port = environment.iter().find(|(name, _)| name == role.port_env_var());
        let Some((_, port)) = role_port.cloned() else { return };
        environment.retain(|(name, _)| name != "PORT");
        environment.push(("PORT".to_owned(), port));
    }

    /// Returns the names of the enabled roles, in a stable order.
    pub fn names(&self) -> Vec<&'static str> {
        self.0.iter().map(|role| role.as_str()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn default_port_depends_on_role() {
        assert_eq!(Roles::new(&[]).default_port(), 4000);
        assert_eq!(Roles::new(&[Role::Scheduler]).default_port(), 4002);
        assert_eq!(Roles::new(&[Role::Notifier]).default_port(), 4003);
        assert_eq!(Roles::new(&[Role::Scheduler, Role::Gateway]).default_port(), 4004);
        assert!(!Roles::new(&[Role::Api]).signs_assignments());
    }

    #[test]
    fn role_specific_port_env_var_takes_precedence() {
        let shared_env = [("PORT", "1"), ("SCHEDULER_PORT", "2"), ("NOTIFIER_PORT", "3")];
        let port_for = |roles: &[Role]| {
            let mut environment =
                shared_env.map(|(name, port)| (name.into(), port.into())).to_vec();
            Roles::new(roles).apply_port_override(&mut environment);
            environment.into_iter().find(|(name, _)| name == "PORT").map(|(_, port)| port)
        };
        assert_eq!(port_for(&[]).as_deref(), Some("1"));
        assert_eq!(port_for(&[Role::Scheduler]).as_deref(), Some("2"));
        assert_eq!(port_for(&[Role::Notifier]).as_deref(), Some("3"));
    }
}

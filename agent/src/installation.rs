//! Detects how the agent was installed, so that advice about its configuration can fit.

use hyperverge_protocol::settings::ONE_HOST_ENV_VAR;
use std::env;
use std::path::Path;

const PACKAGED_UNIT: &str = "/usr/lib/systemd/system/hyperverge-agent.service";
const PACKAGED_BINARY: &str = "/usr/bin/hyperverge-agent";
const CONTAINER_MARKERS: [&str; 2] = ["/.dockerenv", "/run/.containerenv"];

/// How the agent was installed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Installation {
    /// A deb or rpm package.
    Package,
    /// `hyperverge one-host`, which also runs the control plane, usually in a container.
    OneHost,
    Container,
    Binary,
}

impl Installation {
    pub fn detect() -> Self {
        let is_container = CONTAINER_MARKERS.iter().any(|path| Path::new(path).exists())
            || env::var_os("KUBERNETES_SERVICE_HOST").is_some();
        let is_packaged = env::current_exe().is_ok_and(|path| path == Path::new(PACKAGED_BINARY));
        if env::var_os(ONE_HOST_ENV_VAR).is_some() {
            Self::OneHost
        } else if is_packaged && Path::new(PACKAGED_UNIT).exists() {
            Self::Package
        } else if is_container {
            Self::Container
        } else {
            Self::Binary
        }
    }

    /// Returns the capability that reports this installation to the console.
    pub fn capability(self) -> &'static str {
        match self {
            Self::Package => "install:package",
            Self::OneHost => "install:one-host",
            Self::Container => "install:container",
            Self::Binary => "install:binary",
        }
    }

    pub fn restart_advice(self) -> &'static str {
        match self {
            Self::Package => "run: systemctl restart hyperverge-agent",
            Self::OneHost => "restart the container or `hyperverge one-host`",
            Self::Container => "restart the container",
            Self::Binary => "restart the agent",
        }
    }
}

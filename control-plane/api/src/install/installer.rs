//! Generates the install and upgrade scripts, and the commands that download, verify and run them.

use super::BOOTSTRAP_PATH;
use super::packages::Package;
use super::scripts::{BOOTSTRAP, Script};
use super::signing::ScriptKey;
use crate::Api;
use hyperverge_control_core::client_address::is_loopback_url;
use sha2::{Digest, Sha256};
use url::Url;

/// The information that a host needs to install or upgrade the agent from this control plane.
#[derive(Debug)]
pub(crate) struct Installer {
    url: String,
    key_id: String,
    package_dir: String,
    packages: Vec<Package>,
}

impl Installer {
    pub(crate) async fn load(api: &Api) -> Self {
        let settings = api.shared.settings();
        let package_dir = settings.server.agent_packages.clone();
        let packages = api.agent_packages.list(&package_dir).await;
        Self {
            url: settings.server.anonymous_url().to_owned(),
            key_id: ScriptKey::current(&api.shared.keys).id(),
            package_dir,
            packages,
        }
    }

    pub(super) fn render(&self, script: Script) -> String {
        let checksums =
            self.packages.iter().map(|package| format!("{}  {}", package.sha256, package.name));
        let checksums = checksums.collect::<Vec<_>>().join("\n");
        let assignments =
            format!("\nurl={}\npackages={}\n", shell_quote(&self.url), shell_quote(&checksums));
        script.template().replacen("\nurl=''\npackages=''\n", &assignments, 1)
    }

    /// Returns the install command, or `None` if there are no packages.
    ///
    /// The token is passed with the `echo` builtin, which keeps it out of process lists and sudo
    /// logs.
    pub(crate) fn install_command(&self, token: &str) -> Option<String> {
        self.command(Script::Install, &format!("echo {token} | sh"))
    }

    /// Returns the command that upgrades an enrolled host, or `None` if there are no packages. The
    /// command contains no secrets.
    pub(crate) fn upgrade_command(&self) -> Option<String> {
        self.command(Script::Upgrade, "sh")
    }

    /// Commands avoid `: ` and ` #`, which have special meanings in cloud-init YAML.
    fn command(&self, script: Script, shell: &str) -> Option<String> {
        let bootstrap_url = shell_quote(&format!("{}{BOOTSTRAP_PATH}", self.url));
        let checksum = hex::encode(Sha256::digest(BOOTSTRAP));
        let arguments = format!("{} {} {}", shell_quote(&self.url), self.key_id, script.name());
        let command = format!(
            "f=$(mktemp) && curl -fsSgo \"$f\" {bootstrap_url} \
             && echo \"{checksum}  $f\" | sha256sum -c >/dev/null && {shell} \"$f\" {arguments}"
        );
        (!self.packages.is_empty()).then_some(command)
    }

    pub(crate) fn warning(&self) -> Option<String> {
        let Self { url, package_dir, packages, .. } = self;
        if packages.is_empty() {
            return Some(format!(
                "The install command is unavailable because the control plane has no agent \
                 packages. Add them to {package_dir} (`server.agent_packages`)."
            ));
        }
        Url::parse(url).is_ok_and(|url| is_loopback_url(&url)).then(|| {
            format!(
                "Other hosts cannot reach {url}. Set `server.public_url` to a reachable URL, \
                 then generate a new install command."
            )
        })
    }
}

fn shell_quote(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

//! Reads the host's DNS configuration (`resolv.conf(5)`).

use super::limits::MAX_NAME_SERVERS;
use super::os::parse_resolv_conf;
use hickory_resolver::config::{ProtocolConfig, ResolverConfig, ResolverOpts};
use std::io::ErrorKind;
use std::path::Path;

pub(super) struct ResolvConf {
    pub(super) config: ResolverConfig,
    pub(super) options: ResolverOpts,
    /// Whether `options no-aaaa` is set.
    pub(super) skips_ipv6: bool,
}

impl ResolvConf {
    pub(super) fn load(file: &Path) -> Result<Self, String> {
        let mut contents = match std::fs::read(file) {
            Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
            result => result.map_err(|error| error.to_string())?,
        };
        // hickory uses the same parser, but drops these settings.
        let (parsed, _invalid_lines) = resolv_conf::Config::parse_with_errors(&contents);
        if parsed.nameservers.is_empty() {
            contents.extend(b"\nnameserver 127.0.0.1\n");
        }

        let (mut config, options) =
            parse_resolv_conf(contents).map_err(|error| error.to_string())?;
        config.name_servers.truncate(MAX_NAME_SERVERS);
        for server in config.name_servers.iter_mut().filter(|_| parsed.use_vc) {
            server.connections.retain(|connection| connection.protocol == ProtocolConfig::Tcp);
        }
        Ok(Self { config, options, skips_ipv6: parsed.no_aaaa })
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn options_and_default_server_follow_the_c_library() {
        let dir = tempfile::tempdir().expect("a folder");
        let file = dir.path().join("resolv.conf");
        std::fs::write(&file, "options use-vc no-aaaa").expect("written");
        let ResolvConf { config, skips_ipv6, .. } = ResolvConf::load(&file).expect("valid");
        let [server] = &config.name_servers[..] else { panic!("{config:?}") };
        let protocols = Vec::from_iter(server.connections.iter().map(|config| &config.protocol));
        assert_eq!(protocols, [&ProtocolConfig::Tcp]);
        assert!(skips_ipv6 && server.ip.is_loopback());
    }
}

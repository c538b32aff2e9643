#cloud-config
# Installs and enrols an agent when a host first boots. Replace INSTALL_COMMAND with the output of:
#
#   hyperverge regions enrol eu-west --line --ephemeral --uses 10000 --expires-in 365d
#
# Anyone who can read the host's user data can enrol agents with that token. For a single host, use only `--line`, so that the
# token works once.
runcmd:
  - |
    INSTALL_COMMAND

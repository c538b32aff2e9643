# Runs a control plane and two agents in two regions. Start the control plane first, because each agent needs an
# enrolment token from it. See README.md for instructions.
name: hyperverge

x-hardened: &hardened
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 60s

x-agent: &agent
  <<: *hardened
  image: ${HYPERVERGE_REGISTRY:-localhost/}hyperverge-agent:${HYPERVERGE_VERSION:-0.7.0}
  environment:
    # Private networks that checks may connect to. Passed through from your shell, if set.
    HYPERVERGE_EGRESS__ALLOW:
  # Allow ICMP ping without CAP_NET_RAW. This is the default in Docker, but not in Podman.
  sysctls: ["net.ipv4.ping_group_range=65532 65532"]
  depends_on:
    control-plane: { condition: service_healthy }

services:
  control-plane:
    <<: *hardened
    image: ${HYPERVERGE_REGISTRY:-localhost/}hyperverge-control-plane:${HYPERVERGE_VERSION:-0.7.0}
    environment:
      # The URL for the console and notification links, and the address that agents on this network connect to.
      HYPERVERGE_SERVER__PUBLIC_URL: ${HYPERVERGE_PUBLIC_URL:-http://127.0.0.1:4000}
      # Proxies whose X-Forwarded-For header is trusted. For a proxy on this host, use the network's gateway address.
      HYPERVERGE_SERVER__TRUSTED_PROXIES:
      HYPERVERGE_LINK__ADVERTISE: control-plane:4433
      HYPERVERGE_MAIL__SMTP_URL: ${HYPERVERGE_SMTP_URL:-smtp://127.0.0.1:25}
      # Enables nightly backups, in the `backups` directory of the volume.
      HYPERVERGE_BACKUP__PASSPHRASE:
    ports:
      # For other hosts, publish this port on all addresses, and use HTTPS. For remote agents, also publish 4433/udp.
      - 127.0.0.1:4000:4000/tcp
    volumes:
      - control-plane:/var/lib/hyperverge

  agent-eu-west:
    <<: *agent
    volumes:
      - agent-eu-west:/var/lib/hyperverge-agent

  agent-us-east:
    <<: *agent
    volumes:
      - agent-us-east:/var/lib/hyperverge-agent

volumes:
  control-plane:
  agent-eu-west:
  agent-us-east:

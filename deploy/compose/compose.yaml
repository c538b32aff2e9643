# A control plane and two agents, in two regions. README.md beside this file says how it is started: an agent needs a
# token before its first start, and tokens come from a control plane that runs.
name: hyperverge

x-hardened: &hardened
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 60s

x-agent: &agent
  <<: *hardened
  image: ${HYPERVERGE_REGISTRY:-localhost/}hyperverge-agent:${HYPERVERGE_VERSION:-0.5.0}
  environment:
    # From your shell, if it is set there: networks that checks may reach besides public addresses.
    HYPERVERGE_EGRESS__ALLOW:
  # Pings without a capability. Docker allows them to everybody, Podman only to root.
  sysctls: ["net.ipv4.ping_group_range=65532 65532"]
  depends_on:
    control-plane: { condition: service_healthy }

services:
  control-plane:
    <<: *hardened
    image: ${HYPERVERGE_REGISTRY:-localhost/}hyperverge-control-plane:${HYPERVERGE_VERSION:-0.5.0}
    environment:
      # What the browser and links in notices use; and where agents find the link, inside this network.
      HYPERVERGE_SERVER__PUBLIC_URL: ${HYPERVERGE_PUBLIC_URL:-http://127.0.0.1:4000}
      # Proxies whose X-Forwarded-For is believed. One on this host has the address of the network's gateway.
      HYPERVERGE_SERVER__TRUSTED_PROXIES:
      HYPERVERGE_LINK__ADVERTISE: control-plane:4433
      HYPERVERGE_MAIL__SMTP_URL: ${HYPERVERGE_SMTP_URL:-smtp://127.0.0.1:25}
    ports:
      # The API speaks plain HTTP here: reachable from this host only. Agents elsewhere need 4433/udp opened as well.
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

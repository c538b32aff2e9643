# Runs the long test campaigns, and finds vulnerabilities that became known after the last change.
name: Weekly

on:
  schedule:
    - cron: "23 4 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: make audit

  # Leaves out the benchmarks, which need dedicated hardware or external data, and the campaigns that start containers
  # or install whole systems.
  campaign:
    strategy:
      fail-fast: false
      matrix:
        name:
          - bulk
          - cli-platforms
          - clients
          - contracts
          - crates
          - discovery
          - faults
          - fleet
          - fuzz
          - import-mutations
          - imports
          - independence
          - install
          - kills
          - kubernetes
          - logins
          - mutants
          - notifications
          - pacing
          - packet-loss
          - pairs
          - partial
          - properties
          - region-faults
          - released
          - rules
          - schema
          - secrets
          - seeds
          - servers
          - small
          - storage
          - terraform
          - timeline
          - tokens
          - twins
        # `release-format` selects a release from testing/scenarios/released/releases.txt.
        include:
          - { name: fallback, release-format: 6 }
          - { name: minimum-version, release-format: 6 }
          - { name: rolling-upgrade, release-format: 6 }
          - { name: restore, release-format: 6 }
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: rust:1.100-bookworm
      options: --privileged --init --shm-size 1g
      # Some campaigns install servers with the runner's conda.
      volumes:
        - /usr/share/miniconda:/usr/share/miniconda
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # Earlier releases are built from the Git history.
          fetch-depth: 0
          persist-credentials: false
      - run: echo /usr/share/miniconda/condabin >>"$GITHUB_PATH"
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with:
          node-version-file: control-plane/console/package.json
          package-manager-cache: false
      - run: scripts/set-up container servers pooler alertmanager
      - run: make console
      - name: Build the earlier release
        if: matrix.release-format
        run: |
          cd "$(scripts/released-source ${{ matrix.release-format }})"
          cargo build --locked --bins
          echo "RELEASED_BIN=$PWD/target/debug" >>"$GITHUB_ENV"
      - run: make campaign NAME=${{ matrix.name }}

  archives:
    uses: ./.github/workflows/archives.yaml

  scan:
    needs: archives
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          pattern: images-*
          merge-multiple: true
          path: target/image-archives
      - run: make scan-images

  scan-released:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
      packages: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: scripts/scan-images --released
        env:
          GH_TOKEN: ${{ github.token }}
          REGISTRY: ghcr.io

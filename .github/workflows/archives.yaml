# Builds the container images and the archives of the CLI and the agent, each on its own platform. The other workflows call this one.
name: Archives

on:
  workflow_call:
    inputs:
      agent-packages:
        description: The artifact with the agent packages that the images serve. By default, each image builds its own.
        type: string
        default: ""

permissions:
  contents: read

jobs:
  linux:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    # The static binaries take their libraries from Debian 12.
    container:
      image: rust:1.100-bookworm
      options: --init
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: scripts/set-up container
      - run: make archives
      - if: runner.arch == 'X64'
        run: make archives ARCH=armhf
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: archives-${{ matrix.runner }}
          path: target/archives
          if-no-files-found: error
          retention-days: 7

  images:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - if: inputs.agent-packages
        uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: ${{ inputs.agent-packages }}
          path: target/agent-packages
      - run: command -v podman || sudo scripts/install-packages podman uidmap slirp4netns
      - run: make image-archives
        env:
          AGENT_PACKAGES: ${{ inputs.agent-packages && 'target/agent-packages' }}
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: images-${{ matrix.runner }}
          path: target/image-archives
          if-no-files-found: error
          retention-days: 7

  cli:
    # Hasn't passed on a hosted runner yet, so a failure must not withhold the Linux packages.
    continue-on-error: true
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-15, macos-15-intel, windows-2025]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    defaults:
      run:
        shell: bash
    env:
      RUSTUP_TOOLCHAIN: "1.100"
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update
      - run: scripts/archives
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: archives-${{ matrix.runner }}
          path: target/archives
          if-no-files-found: error
          retention-days: 7

# The whole test suite, for each change and before a release.
name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: test-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        command:
          - make lint
          - make test
          - scripts/test-system --part 1/3
          - scripts/test-system --part 2/3
          - scripts/test-system --part 3/3
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # Root on Debian 12, so that the set-up installs the servers and no test is left out.
    container:
      image: rust:1.100-bookworm
      # Tests create network namespaces, and need an init process to reap orphans.
      options: --privileged --init --shm-size 1g
      # OpenTofu is installed with the runner's conda.
      volumes:
        - /usr/share/miniconda:/usr/share/miniconda
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with:
          node-version-file: control-plane/console/package.json
          package-manager-cache: false
      - run: echo /usr/share/miniconda/condabin >>"$GITHUB_PATH"
      - run: scripts/set-up container
      # Only the dependencies are reused, because a checkout changes the modification times of our own files.
      - uses: actions/cache@cdf6c1fa76f9f475f3d7449005a359c84ca0f306 # v5.0.3
        with:
          key: ${{ matrix.command == 'make lint' && 'lints' || 'tests' }}-${{ hashFiles('Cargo.lock', 'Cargo.toml', 'scripts/set-up') }}
          path: |
            /usr/local/cargo/registry
            .test/tools
            target/debug/build/*
            !target/debug/build/hyperverge-*
      - run: ${{ matrix.command }}

  macos:
    # Hasn't passed on a hosted runner yet, so a failure must not withhold the Linux packages.
    continue-on-error: true
    runs-on: macos-15
    timeout-minutes: 90
    env:
      RUSTUP_TOOLCHAIN: "1.100"
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with:
          node-version-file: control-plane/console/package.json
          package-manager-cache: false
      - run: make test
      - run: make run ARGS=--script

  cli:
    # Hasn't passed on a hosted runner yet, so a failure must not withhold the Linux packages.
    continue-on-error: true
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-15, windows-2025]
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
      - run: cargo test --locked --package hyperverge-cli
      - name: Import and validate a monitor
        run: |
          cargo build --locked --package hyperverge-cli
          echo https://example.com/health | target/debug/hyperverge import urls - --into "$RUNNER_TEMP/monitors"
          target/debug/hyperverge validate --file "$RUNNER_TEMP/monitors"

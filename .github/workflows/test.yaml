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
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # Root on Debian 12, so that the set-up installs the servers and no test is left out.
    container:
      image: rust:1.95-bookworm
      # Tests make network namespaces, and count on somebody to reap ended processes.
      options: --privileged --init --shm-size 1g
    env:
      # A runner has little disk.
      CARGO_INCREMENTAL: "0"
      CARGO_PROFILE_DEV_DEBUG: "false"
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: scripts/set-up container
      - run: make test

# Builds and publishes the version of a tag. A manual run builds everything, but publishes nothing.
# docs/development/releases.md has the steps.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: release-${{ github.ref }}

jobs:
  # Refuses a wrong tag or key before anything compiles.
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - if: github.event_name == 'push'
        run: scripts/version "$GITHUB_REF_NAME"
      - if: github.event_name == 'push'
        run: scripts/signing-key
        env:
          SIGNING_KEY: ${{ secrets.SIGNING_KEY }}

  test:
    needs: check
    uses: ./.github/workflows/test.yaml

  # The images of both architectures must serve the same agent packages, because replicas can run on mixed nodes.
  archives:
    needs: packages
    uses: ./.github/workflows/archives.yaml
    with:
      agent-packages: agent-packages

  packages:
    needs: check
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    # Packages built on Debian 12 run with glibc 2.34 or newer.
    container:
      image: rust:1.100-bookworm
      options: --init
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with:
          node-version-file: control-plane/console/package.json
          package-manager-cache: false
      - run: scripts/set-up container
      - if: github.event_name == 'push'
        run: scripts/signing-key >>"$GITHUB_ENV"
        env:
          SIGNING_KEY: ${{ secrets.SIGNING_KEY }}
      - if: github.event_name != 'push'
        run: scripts/signing-key --temporary >>"$GITHUB_ENV"
      - run: make release
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: agent-packages
          path: target/packages/agent
          if-no-files-found: error
          retention-days: 7
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: release-tree
          path: target/release-tree
          if-no-files-found: error
          retention-days: 7

  audit:
    needs: check
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: make audit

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

  # The only job that may write. It compiles nothing.
  publish:
    if: github.event_name == 'push'
    needs: [test, archives, packages, audit, scan]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          pattern: images-*
          merge-multiple: true
          path: target/image-archives
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          pattern: archives-*
          merge-multiple: true
          path: target/archives
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: release-tree
          path: target/release-tree
      - run: scripts/signing-key >>"$GITHUB_ENV"
        env:
          SIGNING_KEY: ${{ secrets.SIGNING_KEY }}
      - run: scripts/publish "$GITHUB_REF_NAME" "$KEY"
        env:
          GH_TOKEN: ${{ github.token }}
          REGISTRY: ghcr.io

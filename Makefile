# Entry points for building, testing and releasing. `make help` lists them, and scripts/ implements them.

SHELL := bash
.DEFAULT_GOAL := help

.PHONY: help
help: ## this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-14s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

.PHONY: run
run: ## build and start the demo: a control plane, three agents and a service to break (ARGS=… for `hyperverge demo`)
	@scripts/run $(ARGS)

.PHONY: test
test: ## unit and integration tests, and an end-to-end outage; needs neither root nor servers
	@scripts/test

.PHONY: test-system
test-system: ## tests with PostgreSQL, browsers and real servers, and the slow scenarios; needs root
	@scripts/test-system

.PHONY: lint
lint: ## formatting, clippy, rustdoc, script lints and dependency rules
	@scripts/lint

.PHONY: check
check: ## after an edit: the quick lints and `make test`, with incremental builds
	@CARGO_INCREMENTAL=1 scripts/lint --quick
	@CARGO_INCREMENTAL=1 scripts/test

.PHONY: packages
packages: ## deb and rpm of agent, control plane, command line and one host, into target/packages (ARCH="amd64 arm64" for both)
	scripts/packages $(ARCH)

.PHONY: release
release: ## signed package repositories, checksums and lists of contents, into target/release-tree (KEY=… that gpg knows)
	scripts/release "$(KEY)"

.PHONY: package-check
package-check: ## installs the packages of `make release` in Debian roots of their own and runs checks there
	scripts/package-check

.PHONY: images
images: ## the container images (BASE=… for a base of your own; needs podman or docker)
	scripts/images "$(BASE)"

.PHONY: image-archives
image-archives: ## the container images as files, into target/image-archives (needs podman)
	scripts/image-archives

.PHONY: scan-images
scan-images: ## looks for known vulnerabilities in the files of `make image-archives`
	scripts/scan-images

.PHONY: archives
archives: ## the CLI as a static binary, into target/archives
	scripts/archives

.PHONY: chart
chart: ## the Helm chart, into target/chart (REGISTRY=… where its images are)
	scripts/chart "$(REGISTRY)"

.PHONY: publish
publish: ## uploads a version to GitHub, as the workflow for a tag does (TAG=… KEY=…)
	scripts/publish "$$TAG" "$$KEY"

.PHONY: console
console: ## the web console, which the next build of the control plane embeds
	scripts/console

.PHONY: screenshots
screenshots: ## the screenshots in the README and the docs, from a running demo
	scripts/screenshots

.PHONY: notifications
notifications: ## typical notifications, as the simulator's test data and the manual's examples
	cargo run --locked --quiet --package hyperverge-sim -- notifications testing/simulator/notifications/*.toml --into testing/simulator/tests/notifications
	for page in docs/reference/notifications/*.md; do mv "testing/simulator/tests/notifications/$${page##*/}" "$$page" || exit; done

.PHONY: commands
commands: ## the list of commands in docs/reference/commands.md, from each binary's help
	cargo build --locked --workspace --bins
	$${CARGO_TARGET_DIR:-target}/debug/hyperverge-e2e commands $${CARGO_TARGET_DIR:-target}/debug

.PHONY: audit
audit: ## dependencies: bans, licences, sources, and advisories if their database is reachable
	scripts/audit

.PHONY: campaign
campaign: ## a long test or measurement that CI leaves out (NAME=…); lists them without a name
	scripts/campaign "$(NAME)"

.PHONY: bench
bench: ## the microbenchmarks
	scripts/set-up rust
	cargo bench --locked --package hyperverge-benchmarks

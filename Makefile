# Entry points for building, testing and releasing. `make help` lists them, and scripts/ implements them.

SHELL := bash
.DEFAULT_GOAL := help

.PHONY: help
help: ## show this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-14s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

.PHONY: run
run: ## build and start the demo (ARGS=… passes options to `hyperverge demo`)
	@scripts/run $(ARGS)

.PHONY: test
test: ## run the unit, integration and end-to-end tests that need neither root nor servers
	@scripts/test

.PHONY: test-system
test-system: ## run the tests that use PostgreSQL, browsers and real servers (requires root; ARGS=--short omits the longest)
	@scripts/test-system $(ARGS)

.PHONY: fmt
fmt: ## format the Rust, TypeScript, JavaScript and Python sources
	cargo fmt --all
	scripts/lint-scripts --format

.PHONY: lint
lint: ## check formatting, and run clippy, rustdoc, the script linters and the dependency checks
	@scripts/lint

.PHONY: check
check: ## run the quick lints and `make test` with incremental builds
	@CARGO_INCREMENTAL=1 scripts/lint --quick
	@CARGO_INCREMENTAL=1 scripts/test

.PHONY: deb
deb: ## build only the deb packages in target/packages
	scripts/packages --deb $(ARCH)

.PHONY: rpm
rpm: ## build only the rpm packages in target/packages
	scripts/packages --rpm $(ARCH)

.PHONY: packages
packages: ## build deb and rpm packages in target/packages (ARCH="amd64 arm64 armhf" builds all)
	scripts/packages $(ARCH)

.PHONY: release
release: ## build signed package repositories, checksums and SBOMs in target/release-tree (KEY=<GPG key>)
	scripts/release "$(KEY)"

.PHONY: package-check
package-check: ## install and test the packages from `make release` in clean Debian chroots
	scripts/package-check

.PHONY: images
images: ## build the container images from the Dockerfile (ENGINE=docker or podman; BASE=… sets the base image)
	scripts/images "$(BASE)"

.PHONY: image-archives
image-archives: ## export the container images to target/image-archives (requires podman)
	scripts/image-archives

.PHONY: scan-images
scan-images: ## scan the exported container images for known vulnerabilities
	scripts/scan-images

.PHONY: archives
archives: ## build the standalone CLI and the static agent in target/archives (ARCH=armhf cross-compiles the agent)
	scripts/archives $(ARCH)

.PHONY: chart
chart: ## package the Helm chart in target/chart (REGISTRY=… sets the image registry)
	scripts/chart "$(REGISTRY)"

.PHONY: publish
publish: ## publish a release on GitHub (TAG=<version tag> KEY=<GPG key>)
	scripts/publish "$$TAG" "$$KEY"

.PHONY: console
console: ## build the web console, which the next control plane build embeds
	scripts/console

.PHONY: screenshots
screenshots: ## regenerate the screenshots in the README and the docs
	scripts/screenshots

.PHONY: references
references: ## regenerate the generated pages in docs/reference, docs/openapi.json and the notification snapshots
	scripts/references

.PHONY: audit
audit: ## check dependencies for security advisories, licences and banned crates
	scripts/audit

.PHONY: campaign
campaign: ## run a long test or benchmark that CI skips (NAME=…; omit it to list them)
	scripts/campaign "$(NAME)"

.PHONY: bench
bench: ## run the microbenchmarks
	scripts/set-up rust
	cargo bench --locked --package hyperverge-benchmarks

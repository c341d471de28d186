# Shortcuts for common tasks; `make help` lists them. The go command alone is
# enough to build and test.

.PHONY: help build test e2e ci-full image release e2e-canary e2e-compose e2e-k8s race soak bugs mutants fuzz lint generate site site-serve ci measure-answers measure-chat measure-chat-cost measure-messenger measure-e2ee measure-idle measure-kills measure-chaos measure-upgrade measure-failover measure-durable measure-relay measure-groups measure-geo measure-gossip measure-compression measure-links measure-latency measure-crowd measure-tenants measure-service measure-snapshot measure-rooms sizes packages e2e-packages e2e-ansible e2e-terraform clean
.DEFAULT_GOAL := help

export GOFLAGS := $(shell . .ci/flags && echo "$$GOFLAGS")
export CGO_ENABLED := $(shell . .ci/flags && echo "$$CGO_ENABLED")

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / { printf "  make %-20s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

# The profile recompiles all packages. It is not named default.pgo, so that tests and CI need not pay for that.
PGO ?= cmd/edge-node/release.pgo

build: ## build bin/edge-node, optimized like a release (quicker: PGO=off)
	go build -pgo $(PGO) -o bin/edge-node ./cmd/edge-node

test: ## run go test ./...
	go test ./...

e2e: ## run the tests that start processes (root, Debian)
	.ci/run e2e

image: ## build the container image and load it into podman or docker
	.ci/image

release: ## build and sign dist/: make release SIGNING_KEY=file [VERSION=v1.2.3]
	SIGNING_KEY="$(SIGNING_KEY)" .ci/release "$(VERSION)"

e2e-k8s: ## test the Helm chart on a local Kubernetes (root, Debian; 15 min; without micromamba, plus 20 min for the first build)
	command -v containerd >/dev/null && command -v etcd >/dev/null && command -v prometheus >/dev/null && command -v nft >/dev/null || apt-get install -y -qq containerd etcd-server containernetworking-plugins conntrack nftables prometheus >/dev/null
	deploy/kubernetes/e2e/test $(SCENARIO)

e2e-canary: ## test a canary rollout and rollback (idle machine; 5 min)
	deploy/canary/e2e

e2e-compose: ## test the Dockerfile and Compose: upgrade, faults, new volumes, restore (root, Debian; 6 min)
	.ci/e2e-compose

race: ## run the concurrent packages and some cluster tests with the race detector
	.ci/run race

mutants: ## run mutation tests on room, directory, geo, relay topics and the access check (up to 1 h)
	.ci/mutants

soak: ## simulate 100 hours of chat under faults (up to 1 h; resumable)
	.ci/soak

bugs: ## measure how soon simulations find the planted bugs
	.ci/bugs

fuzz: ## run each fuzz target for two minutes (over 1 h; resumable)
	.ci/fuzz $(SECONDS)

lint: ## check formatting, vet, staticcheck and schemas
	.ci/run format vet lint scripts schema

generate: ## regenerate schema code, references, the SDK and web pages (Node)
	.ci/generate

site: ## build the documentation site in bin/site (Node, Python; SITE_BASE=/path/)
	site/build

site-serve: ## serve bin/site at http://127.0.0.1:8000/starling/ (SITE_PORT=number)
	node site/src/main.js serve

ci: ## run the checks that CI runs for each change
	.ci/run

ci-full: ## run all checks with a fresh seed
	.ci/run --full

measure-answers: ## delay and memory that a node adds to bots' answers (idle machine; 2 min)
	.ci/measure-answers

measure-chat: build ## throughput with recorded chat (STARLING_DATA=folder)
	.ci/measure-chat

measure-chat-cost: ## cost of roles, inboxes, filters and encryption (STARLING_DATA=folder; idle machine; 10 min)
	.ci/measure-chat-cost

measure-messenger: ## a chat app's rate, storage, lists and pushes against the last release (idle machine; 2 h)
	.ci/measure-messenger

measure-e2ee: build ## join, send and catch up in an encrypted room of 100 devices (Node and Chromium; idle machine; 2 min)
	npm ci --prefix sdk/typescript --ignore-scripts --silent
	STARLING_BIN=bin/edge-node node sdk/typescript/test/mls/bench.js

measure-idle: build ## memory and CPU of an idle cluster
	.ci/measure-idle

measure-kills: ## recovery from 200 rounds of kill -9 (15 min)
	.ci/measure-kills

measure-chaos: ## recovery from mixed faults with 100 clients (root; 10 min)
	.ci/measure-chaos

measure-upgrade: ## rolling upgrade from the last release and rollback, under load
	.ci/measure-upgrade

measure-failover: ## time from a leader's kill -9 to the next ack, in one and three regions
	.ci/measure-failover

measure-groups: ## cost of 16, 128 and 1,000 idle Raft groups
	go test -run '^$$' -bench '^BenchmarkIdle$$' -benchtime 1x -timeout 30m ./consensus

measure-geo: ## accuracy of coordinates and routes (STARLING_DATA=folder)
	.ci/measure-geo

measure-gossip: ## gossip convergence with 200 nodes (STARLING_DATA=folder; 10 min)
	.ci/measure-gossip

measure-compression: ## compression ratio and CPU cost on links (STARLING_DATA=folder)
	.ci/measure-compression

measure-links: ## event latency beside bulk traffic on a link (a few minutes)
	.ci/measure-links

measure-latency: ## delivery latency and traffic across twelve regions (STARLING_DATA=folder; up to 1 h)
	.ci/measure-latency

measure-service: ## drains, certificate renewal and key rotation under load (STARLING_DATA=folder; 10 min)
	.ci/measure-service

measure-snapshot: ## transfer of a 5 GiB snapshot in 256 MiB of memory
	.ci/measure-snapshot

measure-rooms: ## a million rooms, a thousand of them active (idle machine; 30 min)
	.ci/measure-rooms

measure-durable: ## durable sends compared with NATS JetStream and bare Raft (idle machine; 5 min)
	cd bench && go run . durable

measure-crowd: ## effect of stalled readers, floods, a dead node and hot rooms (idle machine; 1 h; resumable)
	.ci/measure-crowd

measure-tenants: ## effect of an app at ten times its quota on another (idle machine; a few minutes)
	.ci/measure-tenants

measure-relay: ## fan-out, memory and reconnects compared with NATS, Centrifuge and MQTT brokers (idle machine; 1 h)
	cd bench && for w in fanout "idle --rounds 3" "rooms --rounds 3" reconnect; do go run . $$w || failed=1; done; exit $${failed:-0}

packages: ## build deb, rpm and apk packages in bin/packages
	deploy/packages/build

e2e-packages: ## test the packages: install, upgrade, rollback, backups, removal (root, Debian; 5 min)
	deploy/packages/e2e
	deploy/packages/e2e-alpine
	deploy/packages/e2e-sites

e2e-ansible: ## test the playbook: upgrade, failed changes, a new disk, restore (root, Debian; 10 min)
	deploy/ansible/e2e

e2e-terraform: ## test the Terraform provider and cloud-init module (root, Debian)
	deploy/terraform/e2e

sizes: build ## print each dependency's size in the binary
	.ci/sizes bin/edge-node

clean: ## remove bin/ and dist/
	rm -rf bin dist

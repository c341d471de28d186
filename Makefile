# Short names for what is done often. `make help` lists them; nothing here is
# needed to build or test: the go command is enough.

.PHONY: help build test e2e ci-full image release e2e-canary e2e-compose e2e-k8s race soak bugs mutants fuzz lint generate ci measure-chat measure-chat-cost measure-idle measure-kills measure-chaos measure-upgrade measure-failover measure-durable measure-relay measure-groups measure-geo measure-gossip measure-compression measure-links measure-latency measure-crowd measure-tenants measure-service measure-snapshot measure-rooms sizes packages e2e-packages e2e-ansible e2e-terraform clean
.DEFAULT_GOAL := help

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / { printf "  make %-20s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

build: ## bin/edge-node for this machine
	CGO_ENABLED=0 go build -trimpath -o bin/edge-node ./cmd/edge-node

test: ## the tests, as the README runs them
	go test ./...

e2e: ## the tests that start processes; as root, on Debian
	.ci/run e2e

image: ## a container image of this tree, loaded into podman or docker
	.ci/image

release: ## dist/ for a tag, signed: make release VERSION=v1.2.3 SIGNING_KEY=file
	SIGNING_KEY="$(SIGNING_KEY)" .ci/release "$(VERSION)"

e2e-k8s: ## the chart in a real Kubernetes of three machines on this one, with chat while pods come and go; half an hour of building the first time, then seven minutes; as root, on Debian
	command -v containerd >/dev/null && command -v etcd >/dev/null && command -v prometheus >/dev/null || apt-get install -y -qq containerd etcd-server containernetworking-plugins conntrack prometheus >/dev/null
	deploy/kubernetes/e2e/build >/dev/null
	deploy/kubernetes/e2e/test

e2e-canary: ## a faulty release is taken back by its figures, a clean one goes to all regions; five minutes, by itself
	deploy/canary/e2e

e2e-compose: ## three regions in containers, with chat while one is paused and one killed; four minutes, needs podman and podman-compose
	.ci/e2e-compose

race: ## the concurrent packages and some cluster tests under the race detector
	.ci/run race

mutants: ## changes of room, directory, geo and relay's topics that no test notices; within an hour
	.ci/mutants

soak: ## a hundred hours of chat and trouble in virtual time, judged; within the hour, and it goes on where it was
	.ci/soak

bugs: ## how long it takes until planted bugs are found
	.ci/bugs

fuzz: ## every fuzz target for two minutes, and a table of them; over an hour, and it goes on where it was
	.ci/fuzz $(SECONDS)

lint: ## formatting, vet, staticcheck and the schema, as CI does them
	.ci/run format vet lint schema

generate: ## what comes of the schemas in wire and api/v1, and of the SDK for browsers; needs Node
	.ci/generate

ci: ## what CI checks for each change
	.ci/run

ci-full: ## all checks, with a fresh seed; at most 70 minutes
	.ci/run --full

measure-chat: build ## replay real chat through a mesh of processes: STARLING_DATA=folder
	.ci/measure-chat

measure-chat-cost: ## messages per second beside the last program without roles and inboxes: STARLING_DATA=folder; ten minutes, by itself
	.ci/measure-chat-cost

measure-idle: build ## memory and processor time of a mesh that does nothing
	.ci/measure-idle

measure-kills: ## kill -9 of processes, 200 rounds, each judged; a quarter of an hour
	.ci/measure-kills

measure-chaos: ## all kinds of harm to a mesh of processes with a hundred clients, judged; ten minutes, as root
	.ci/measure-chaos

measure-upgrade: ## a mesh of processes from the last release to this one and back, under load
	.ci/measure-upgrade

measure-failover: ## from the kill -9 of a leader to the next ack, 50 trials in one region and 50 over three
	.ci/measure-failover

measure-groups: ## what idle groups cost a node: 16, 128 and 1,000 of them
	go test -run '^$$' -bench '^BenchmarkIdle$$' -benchtime 1x -timeout 30m ./consensus

measure-geo: ## coordinates and ways against real round-trip times: STARLING_DATA=folder
	.ci/measure-geo

measure-gossip: ## two hundred nodes gossip: how fast all learn of a join, a crash, a cut: STARLING_DATA=folder; ten minutes
	.ci/measure-gossip

measure-compression: ## how much smaller frames of links become, and at what cost: STARLING_DATA=folder
	.ci/measure-compression

measure-links: ## what a snapshot and a flood of history cost the events on their link; a few minutes
	.ci/measure-links

measure-latency: ## deliveries over twelve regions beside their bounds and forecasts, copies and bytes: STARLING_DATA=folder; within an hour
	.ci/measure-latency

measure-service: ## drains, renewals and new keys while chat goes on, none noticed: STARLING_DATA=folder; ten minutes
	.ci/measure-service

measure-snapshot: ## a snapshot of 5 GiB in 256 MiB of memory
	.ci/measure-snapshot

measure-rooms: ## a million rooms, a thousand of them active; half an hour, by itself
	.ci/measure-rooms

measure-durable: ## acknowledged messages beside NATS JetStream and bare Raft; five minutes, by itself
	cd bench && go run . durable

measure-crowd: ## what stalled readers, floods, a dead node and hot rooms cost others: STARLING_DATA=folder; an hour, by itself
	.ci/measure-crowd

measure-tenants: ## what an app that wants ten times its quota costs another one; some minutes, by itself
	.ci/measure-tenants

measure-relay: ## fan-out, memory, rooms and coming back beside NATS, Centrifuge and MQTT brokers; an hour, by itself
	cd bench && for w in fanout "idle --rounds 3" "rooms --rounds 3" reconnect; do go run . $$w || failed=1; done; exit $${failed:-0}

packages: ## deb, rpm and apk in bin/packages
	deploy/packages/build

e2e-packages: ## install, join, upgrade, roll back and remove them on machines of their own; two minutes, as root on Debian
	deploy/packages/e2e
	deploy/packages/e2e-alpine

e2e-ansible: ## the playbook makes a cluster of such machines and upgrades it node by node; as root on Debian
	deploy/ansible/e2e

e2e-terraform: ## Terraform furnishes a mesh, and a Debian that cloud-init sets up becomes a node of it; as root on Debian
	deploy/terraform/e2e

sizes: build ## what each dependency adds to the binary
	.ci/sizes bin/edge-node

clean: ## remove bin/ and dist/
	rm -rf bin dist

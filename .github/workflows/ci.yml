# The work is in .ci/run, .ci/release, .ci/publish and deploy/canary, which do the same by hand;
# deploy/canary/README.md says what the variables are.
name: CI
on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
permissions:
  contents: read

jobs:
  check:
    if: github.event_name != 'schedule' && github.ref_type != 'tag'
    runs-on: ubuntu-latest
    container:
      image: golang:1.26-trixie
      options: --privileged # tests make networks of their own
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # steps compare the tree with earlier commits
      - run: .ci/run scan
      - run: .ci/run
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs
          path: bin/ci

  # All steps: before a release, and nightly with the long forms.
  full:
    if: github.event_name == 'schedule' || github.ref_type == 'tag'
    runs-on: ubuntu-latest
    container:
      image: golang:1.26-trixie
      options: --privileged # tests make networks of their own
    strategy:
      fail-fast: false
      matrix:
        steps:
          - format modules vet lint patches scan
          - schema sdk conformance python react kotlin web engine rules chart terraform pipelines
          - packages cross release upgrade compat
          - test e2e nested
          - race race-mesh
          - fuzz
          - long worlds
          - mutants
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # steps compare the tree with earlier commits
      - run: .ci/run ${{ github.event_name == 'schedule' && '--long' || '--full' }} ${{ matrix.steps }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs of ${{ matrix.steps }}
          path: bin/ci

  release:
    needs: full
    if: github.ref_type == 'tag'
    runs-on: ubuntu-latest
    permissions:
      contents: write
      packages: write
    env:
      VERSION: ${{ github.ref_name }}
      BUILDER: ${{ github.server_url }}/${{ github.repository }}/actions/runs/${{ github.run_id }}
      REGISTRY_USER: ${{ github.actor }}
      REGISTRY_PASSWORD: ${{ github.token }}
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: 1.26.x
          check-latest: true
      - run: install -m 600 /dev/stdin key <<<"$KEY" && SIGNING_KEY=$PWD/key make release
        env:
          KEY: ${{ secrets.SIGNING_KEY }}
      - run: .ci/publish "$VERSION" "ghcr.io/$GITHUB_REPOSITORY_OWNER/edge-node"
      - run: gh release create "$VERSION" dist/* --notes-file dist/notes.md
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: dist

  deploy:
    needs: release
    if: vars.REGIONS
    runs-on: ubuntu-latest
    container: golang:1.26-trixie
    environment: production
    concurrency: production
    env:
      VERSION: ${{ github.ref_name }}
      PROMETHEUS: ${{ secrets.PROMETHEUS }}
      DEPLOY: ${{ vars.DEPLOY }}
      ROLLBACK: ${{ vars.ROLLBACK }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v5
        with:
          name: dist
          path: dist
      - run: go run ./deploy/canary ${{ vars.REGIONS }}

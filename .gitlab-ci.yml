# The work is in .ci/run, .ci/release, .ci/publish and deploy/canary, which do the same by hand;
# deploy/canary/README.md says what the variables are. Tests make networks of their own, for which the runner
# has to be privileged.
stages: [check, release, deploy]

default:
  image: golang:1.27-trixie
  interruptible: true

variables:
  GIT_DEPTH: 0 # schemas are compared with those of earlier commits

build:
  stage: check
  script: make build PGO=off

scan:
  stage: check
  script: .ci/run scan

check:
  stage: check
  rules: [if: $CI_PIPELINE_SOURCE != "schedule" && $CI_COMMIT_TAG == null]
  timeout: 90m
  parallel:
    matrix:
      - JOB: [static, test, e2e, race, nested, sdks, mobile, deploy]
  variables: # GitLab caches only paths inside the project
    STARLING_CACHE: $CI_PROJECT_DIR/bin/cache
    GOCACHE: $CI_PROJECT_DIR/bin/cache/go-build
  cache: # not the tools: some need system packages that a new container lacks
    key: $JOB
    paths: [bin/cache/go-build, bin/cache/passed, bin/cache/commits]
  script: TARGET_BRANCH=${CI_MERGE_REQUEST_TARGET_BRANCH_NAME:-$CI_DEFAULT_BRANCH} .ci/run --job $JOB
  artifacts:
    when: always
    paths: [bin/ci]

# All steps: before a release, and nightly with the long forms. GitLab keeps schedules in the
# project's settings, so add a nightly one there.
full:
  stage: check
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"
      variables:
        MODE: --long
    - if: $CI_COMMIT_TAG
  variables:
    MODE: --full
  timeout: 5h
  parallel:
    matrix:
      - JOB: [static, test, e2e, race, nested, sdks, mobile, deploy, race-mesh, release, fuzz, worlds, mutants]
  script: .ci/run $MODE --job $JOB
  artifacts:
    when: always
    paths: [bin/ci]

deployments:
  stage: check
  rules: [if: $CI_PIPELINE_SOURCE == "schedule"]
  timeout: 2h
  parallel:
    matrix:
      - TARGET: [e2e-ansible, e2e-canary, e2e-compose, e2e-k8s, e2e-packages, e2e-terraform]
  script: apt-get update -q && .ci/cgroup delegate make $TARGET

# GitLab Pages serves the folder public of the job with this name.
pages:
  stage: deploy
  rules: [if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $CI_PIPELINE_SOURCE != "schedule"]
  dependencies: []
  resource_group: site
  script:
    - SITE_BASE=$CI_PAGES_URL make site
    - mv bin/site public
  artifacts:
    paths: [public]

release:
  stage: release
  rules: [if: $CI_COMMIT_TAG]
  variables:
    VERSION: $CI_COMMIT_TAG
    BUILDER: $CI_JOB_URL
    REGISTRY_USER: $CI_REGISTRY_USER
    REGISTRY_PASSWORD: $CI_REGISTRY_PASSWORD
  script:
    - chmod 600 "$SIGNING_KEY"
    - make release
    - .ci/publish "$VERSION" "$CI_REGISTRY_IMAGE/edge-node"
  artifacts:
    paths: [dist]

deploy:
  stage: deploy
  rules: [if: $CI_COMMIT_TAG && $REGIONS]
  environment: production
  resource_group: production
  interruptible: false
  variables:
    VERSION: $CI_COMMIT_TAG
  script: go run ./deploy/canary $REGIONS

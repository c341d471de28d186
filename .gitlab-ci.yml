# The work is in .ci/run, .ci/release, .ci/publish and deploy/canary, which do the same by hand;
# deploy/canary/README.md says what the variables are. Tests make networks of their own, for which the runner
# has to be privileged.
stages: [check, release, deploy]

default:
  image: golang:1.26-trixie
  interruptible: true

variables:
  GIT_DEPTH: 0 # schemas are compared with those of earlier commits

build:
  stage: check
  script: make build

check:
  stage: check
  rules: [if: $CI_PIPELINE_SOURCE != "schedule" && $CI_COMMIT_TAG == null]
  timeout: 90m
  script:
    - .ci/run scan
    - .ci/run
  artifacts:
    when: on_failure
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
      - STEP: [format modules vet lint patches scan, schema sdk conformance python react kotlin web engine rules chart terraform pipelines, packages cross release upgrade compat, test e2e nested, race race-mesh, fuzz, long worlds, mutants]
  script: .ci/run $MODE $STEP
  artifacts:
    when: on_failure
    paths: [bin/ci]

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

# Makes compose.yaml build its image from the clone. Only one service builds, because all share
# the image, and none asks a registry for it.
services:
  fra-1:
    pull_policy: never
    build:
      context: ../..
      args: [GO_IMAGE]
  invite-iad: {pull_policy: never}
  invite-sin: {pull_policy: never}
  iad-1: {pull_policy: never}
  sin-1: {pull_policy: never}

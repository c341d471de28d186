apiVersion: v2
name: starling
description: Distributed chat server that delivers each room's messages in the same order in every region
type: application
version: 0.8.0
appVersion: 0.8.0
kubeVersion: ">=1.27.0-0"
home: https://github.com/starling-im/starling

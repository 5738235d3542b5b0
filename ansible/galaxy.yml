---
namespace: picket
name: cluster
# Must match package.json.
version: 0.9.0
readme: README.md
authors:
  - The Picket project
description: Deploy and operate Picket, a coordination service for Raspberry Pi-class boards
# ansible-lint requires this key. Picket has no public repository yet.
repository: ""
license:
  - Apache-2.0
tags:
  - infrastructure
  - zookeeper
  - raspberrypi
dependencies: {}
build_ignore:
  - "*.tar.gz"
  - .ansible-lint
  - .yamllint
  - __pycache__

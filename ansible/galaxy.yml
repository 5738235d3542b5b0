---
namespace: picket
name: cluster
# That of package.json.
version: 0.3.0
readme: README.md
authors:
  - The Picket project
description: Ensembles of Picket, the coordination service for clusters of Raspberry Pi-class boards
# ansible-lint insists on this key, and Picket has no public repository yet.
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

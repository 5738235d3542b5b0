---
galaxy_info:
  author: The Picket project
  description: Run the service that watches the peer and the power of a board
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
      versions: [all]
dependencies: []

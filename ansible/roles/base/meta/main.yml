---
galaxy_info:
  author: The Picket project
  description: Prepare a board's operating system for Picket
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
      versions: [all]
dependencies: []

---
galaxy_info:
  author: The Picket project
  description: Prepare the system of a board for Picket
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
      versions: [all]
dependencies: []

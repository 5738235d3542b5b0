---
galaxy_info:
  author: The Picket project
  description: Run the host agent, which monitors a board's server and power
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
      versions: [all]
dependencies: []

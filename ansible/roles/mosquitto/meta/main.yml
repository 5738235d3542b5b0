---
galaxy_info:
  author: The Picket project
  description: Run Mosquitto as the ensemble's MQTT broker
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
      versions: [all]
dependencies: []

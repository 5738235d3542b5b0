title: An upgrade from another version (needs --other)
lesson: >
  The boards start with the version given with --other and are restarted with this version, one at
  a time. During the upgrade, both versions run in one ensemble, and the new version opens the
  data that the old one wrote. Then the boards are rolled back in the same way.

boards: 3
software:
  all boards: other
clients: 3
steps:
  - wait 1s
  - for each board:
      - upgrade that board
      - wait for all boards
      - wait 1s
  - for each board:
      - roll back that board
      - wait for all boards
      - wait 1s
must hold:
  - the usual promises
  - writes go on during the fault
  - no session expires

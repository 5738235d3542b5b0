title: An upgrade from another version (needs --other)
lesson: >
  The boards begin with the version that --other names, and are restarted with this one, one at
  a time. Meanwhile both versions work in one ensemble, and the new version opens the data that
  the old one wrote. Then the boards are rolled back in the same way.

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

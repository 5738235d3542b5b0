title: A rolling restart
lesson: >
  To maintain boards without downtime, restart one at a time and wait until all boards are serving
  before the next. A leader transfers leadership before a graceful stop. Clients reconnect to
  another board and keep their sessions and watches.

boards: 3
clients: 3
steps:
  - wait 1s
  - for each board:
      - restart that board
      - wait for all boards
      - wait 1s
must hold:
  - the usual promises
  - writes go on during the fault
  - no session expires

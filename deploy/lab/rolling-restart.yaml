title: Each board is restarted in turn
lesson: >
  This is how boards are maintained without downtime: one at a time, and the next only when all
  serve again. A leader that is asked to stop hands the lead over first. Clients move to another
  board and keep their sessions and watches.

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

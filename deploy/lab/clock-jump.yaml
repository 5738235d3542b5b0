title: The clocks jump
lesson: >
  Most boards have no battery-backed clock, so the date jumps when they reach a time server.
  Picket measures timeouts with a monotonic clock and orders writes by zxid. A clock jump changes
  the timestamps of znodes, but it does not expire sessions or reorder writes.

boards: 3
clients: 3
steps:
  - wait 1s
  - set the clock of the leader forward by 1 day for 3s
  - set the clock of the followers back by 1 hour for 3s
  - wait 1s
must hold:
  - the usual promises
  - writes go on during the fault
  - no session expires

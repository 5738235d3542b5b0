title: The clocks jump
lesson: >
  Most boards have no battery for their clock, so the date jumps when they reach a time server.
  Peers measure timeouts on a clock that only counts forward, and order writes by number. A jump
  changes the dates of znodes, and neither ends a session nor reorders a write.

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

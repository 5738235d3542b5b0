title: The leader's network cable is pulled
lesson: >
  To the other boards a pulled cable looks like a pulled plug: silence. They elect a new leader
  in about a second. A client of the old leader waits much longer, for two thirds of its session
  timeout, before it tries another board. It never learns what became of the requests
  that it had sent.

boards: 3
clients: 3
steps:
  - wait 2s
  - pull the cable of the leader for 9s
  - wait for all boards
  - wait 2s
must hold:
  - the usual promises
  - another board takes the lead
  - writes go on during the fault

title: The leader's network cable is pulled
lesson: >
  The other boards cannot distinguish a pulled cable from a power cut. They elect a new leader in
  about a second. A client of the old leader waits much longer, two thirds of its session timeout,
  before it tries another board. The outcome of its requests in flight remains unknown.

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

title: Two observers and a follower fail
lesson: >
  An observer stores the whole tree and serves clients, but does not vote. Here three of five
  boards are down at the same time, but writes continue because two of the three voters remain.

boards: 5
observers: boards 4 and 5
clients: 5
steps:
  - wait 2s
  - kill boards 4, 5 and a follower for 3s
  - wait for all boards
  - wait 2s
must hold:
  - the usual promises
  - writes go on during the fault

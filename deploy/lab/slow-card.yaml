title: SD cards become slow
lesson: >
  A write waits for the fastest majority of the SD cards. One slow card out of three therefore has
  little effect. With two slow cards, every write waits for one of them: compare the client
  latencies during the two faults.

boards: 3
clients: 3
steps:
  - wait 2s
  - slow the card of a follower by 200ms for 4s
  - wait 1s
  - slow the cards of the followers by 200ms for 4s
  - wait 1s
must hold:
  - the usual promises
  - writes go on during the fault
  - no session expires

title: A rack loses power
lesson: >
  Boards on the same power supply fail together. Five boards tolerate two failures, so no rack may
  hold more than two of them. That requires three racks with separate power supplies: with two
  racks, one always holds the majority.

boards: 5
racks:
  a: board 1
  b: boards 2 and 3
  c: boards 4 and 5
clients: 5
steps:
  - wait 2s
  - unplug the leader's rack for 4s
  - wait for all boards
  - wait 2s
must hold:
  - the usual promises
  - another board takes the lead
  - writes go on during the fault
  - acknowledged writes survive a power cut

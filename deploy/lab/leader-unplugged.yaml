title: The leader is unplugged
lesson: >
  One board, the leader, puts all writes in order. It acknowledges a write only when a majority
  of the boards has stored it. So when the leader loses its power, the other two have every
  acknowledged write between them. They notice the silence, elect a new leader and go on. The
  old leader comes back as a follower and catches up.

boards: 3
clients: 3
steps:
  - wait 2s
  - unplug the leader for 4s
  - wait for all boards
  - wait 2s
must hold:
  - the usual promises
  - another board takes the lead
  - writes go on during the fault
  - acknowledged writes survive a power cut

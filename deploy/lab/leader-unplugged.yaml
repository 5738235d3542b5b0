title: The leader is unplugged
lesson: >
  One board, the leader, puts all writes in order. It acknowledges a write only after a majority
  of the boards has stored it. When the leader loses power, every acknowledged write is therefore
  on at least one of the other two boards. They detect the failure, elect a new leader and
  continue. The old leader rejoins as a follower and catches up.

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

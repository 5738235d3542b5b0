title: The leader freezes, and wakes up later
lesson: >
  A process can stand still for seconds, for example while its board swaps. The other boards
  cannot tell it from a dead one, and elect a leader for a new epoch. The old leader wakes up
  believing that it still leads. It does no harm, because a majority has promised to ignore its
  epoch.

boards: 3
clients: 3
steps:
  - wait 2s
  - freeze the leader for 3s
  - wait for all boards
  - wait 2s
must hold:
  - the usual promises
  - another board takes the lead
  - writes go on during the fault

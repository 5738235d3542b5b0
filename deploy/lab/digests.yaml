title: A board that computes wrongly
lesson: >
  Faulty memory can change a value before its checksum is made, so the board itself sees nothing
  wrong. Boards therefore compare digests of their data. One that differs from the majority stops,
  and comes back with the leader's data. This catches accidents; a traitor would lie about its
  digest, too.
boards: 3
workload: digests
steps:
  - wait 1s
  - stop a follower
  - give the stopped boards a wrong value
  - repair everything
  - wait until the digests are compared
must hold:
  - a board with a wrong value stops itself
  - the right value is not lost
  - all boards hold the same data

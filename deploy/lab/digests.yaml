title: A board silently corrupts its data
lesson: >
  Faulty memory can change a value before its checksum is computed, so the board cannot detect the
  error itself. Boards therefore compare digests of their data. A board that differs from the
  majority halts, then restarts with the leader's data. This detects accidental corruption; a
  malicious board could fake its digest too.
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

title: All boards lose their power at once
lesson: >
  Copies in the memory of other boards are no help when the fuse blows. That is why a board
  flushes each write to its card before it acknowledges it. Nothing is served while the power is
  off, and every acknowledged write is there afterwards.

boards: 3
clients: 3
workload: busy
steps:
  - 2 times:
      - wait 1s to 2s
      - unplug all boards for 1s
      - wait for all boards
  - wait 2s
must hold:
  - the usual promises
  - acknowledged writes survive a power cut

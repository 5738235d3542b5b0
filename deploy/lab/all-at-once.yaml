title: All boards lose power at once
lesson: >
  Replicas in memory do not help when every board loses power. Each board therefore flushes a
  write to disk before it acknowledges it. The ensemble is unavailable while the power is off, but
  no acknowledged write is lost.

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

title: The leader's process is killed three times
lesson: >
  When a process dies, the operating system closes its connections, so the other boards notice
  immediately. Compare the pause with the one in leader-unplugged. Clients of the other boards
  stay connected, and each of their writes in flight is applied exactly once.

boards: 3
clients: 3
workload: busy
steps:
  - 3 times:
      - wait 1s to 1.5s
      - kill the leader for 1s
      - wait for all boards
  - wait 1s
must hold:
  - the usual promises
  - another board takes the lead
  - writes go on during the fault

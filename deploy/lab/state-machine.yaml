title: A replicated state machine
lesson: >
  Three clocks send coins and pushes to a turnstile, and each board feeds one replica of it. The
  replicas never talk to each other. They reach the same state because the boards give all of them
  the same events in the same order, none lost and none twice, whichever board is killed.
boards: 3
workload: state-machine
clients: 3
steps:
  - wait 1s to 2s
  - kill the leader for 1s
  - 3 times:
      - wait for all boards
      - wait 0.2s to 1.5s
      - kill any board for 1s
must hold:
  - all replicas take the same steps in the same order
  - no clock event is lost
  - no clock event is applied twice

title: A replicated state machine
lesson: >
  Three clocks send coin and push events to a turnstile, which has one replica per board. The
  replicas never communicate with each other. They reach the same state because the ensemble
  delivers every event to each of them exactly once and in the same order, no matter which board
  is killed.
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

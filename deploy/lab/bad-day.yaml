title: Random faults, two at a time
lesson: >
  Real faults overlap. Here the seed picks the faults, and new ones are injected while boards are
  still catching up. Writes may be delayed, but every response must be correct. Run this scenario
  with several seeds.

boards: 5
clients: 5
steps:
  - wait 1s
  - 6 times:
      - one of:
          - unplug the leader
          - freeze the leader
          - cut the leader from the others
      - wait 0s to 1s
      - one of:
          - unplug any board
          - kill any board
          - pull the cable of any board
      - wait 0.5s to 2s
      - repair everything
      - wait 0.5s to 2s
must hold:
  - the usual promises
  - acknowledged writes survive a power cut

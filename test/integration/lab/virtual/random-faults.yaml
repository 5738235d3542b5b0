# The suite `lab` adds the boards, the clients and the settings, which depend on the seed.
title: Random faults, up to three at a time
steps:
  - 5 times:
      - one of:
          - unplug the leader
          - kill the leader
          - stop the leader
          - freeze the leader
          - pull the cable of the leader
          - cut the leader from any board
          - drop what the leader sends to any board
          - drop what the leader receives from any board
          - make the card of the leader read-only
          - 1 times:
              - heat the leader to 108 degrees
              # It halts with a dying gasp about now.
              - wait 3s
      - wait 0s to 2s
      - one of:
          - unplug any board
          - kill any board
          - stop any board
          - freeze any board
          - pull the cable of any board
          - cut any board from any board
          - drop what any board sends to any board
          - make the card of any board read-only
          - heat any board to 108 degrees
      - wait 0s to 3s
      - one of:
          - unplug that board
          - kill that board
          - unplug any board
          - repair any fault
          - repair the last fault
      - wait 0s to 2s
      - repair everything
      - wait 0s to 2s
must hold:
  - the usual promises

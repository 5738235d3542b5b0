title: Each fault once, on a healthy ensemble
boards: 3
clients: 4
settings:
  # Some sessions expire during the faults.
  maxSessionTimeout: 1000
  picket.journal.segmentBytes: 65536
steps:
  - kill the leader for 2.5s
  - wait for all boards
  - freeze the leader for 2.5s
  - wait for all boards
  - stop the leader for 2.5s
  - wait for all boards
  # The server halts after up to three readings, which are 2 s apart.
  - heat the leader to 108 degrees for 10s
  - wait for all boards
  - cut the leader from a follower for 2.5s
  - wait for all boards
  - drop what the leader sends to a follower for 2.5s
  - wait for all boards
  - pull the cable of a follower for 2.5s
  - wait for all boards
  - unplug the leader for 2.5s
  - wait for all boards
  - make the card of the leader read-only for 2.5s
  - wait for all boards
must hold:
  - the usual promises

title: Seven boards fail, down to two
lesson: >
  Seven fixed voters stop at the fourth failure. Here, three boards vote and four stand by. When a
  voter has been offline for a while, the leader gives its vote to a standby, and the ensemble can
  again tolerate a failure. So writes go on with only two boards, provided that each failure comes
  after the previous voter change. The boards then return in random order, and the former voters
  learn that they are now observers. The delay before a change is 2 s here, and 60 s by default.

boards: 7
observers: boards 4, 5, 6 and 7
settings:
  picket.voters: 3
  picket.voters.delayMs: 2000
steps:
  - wait 1s
  - 2 times:
      - unplug a follower
      - wait for a voter change
      - unplug the leader
      - wait for a voter change
  - one of:
      - unplug a follower
      - unplug the leader
  - wait 3s
  - 5 times:
      - repair any fault
      - wait 0s to 2s
  - wait for all boards
must hold:
  - the usual promises
  - writes go on during the fault
  - writes pause for at most 10s
  - another board takes the lead
  - a standby replaces each failed voter

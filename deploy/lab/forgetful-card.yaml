title: An SD card loses acknowledged writes
lesson: >
  Some SD cards report a write as stored while it is still in their cache. After a power cut, such
  a board is missing writes that it has acknowledged. The other boards still have them, and the
  board copies them when it rejoins. If a majority of the cards lost data at the same time, no
  protocol could recover it.

boards: 3
clients: 3
steps:
  - wait 2s
  - make the card of a follower forgetful
  - wait 2s
  - unplug that board for 1s
  - repair everything
  - wait for all boards
  - wait 1s
  - unplug the leader for 2s
  - wait for all boards
  - wait 1s
must hold:
  - the usual promises
  - writes go on during the fault
  - acknowledged writes survive a power cut

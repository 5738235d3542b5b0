title: A card forgets what it acknowledged
lesson: >
  Some cards report a write as stored while it is only in their cache. After a power cut, such a
  board lacks writes that it has acknowledged. The other boards still have them, and the board
  copies them when it is back. If the cards of a majority forgot at once, no protocol could
  help.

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

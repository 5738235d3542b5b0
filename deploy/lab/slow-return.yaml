title: A board with a slow SD card returns to a large tree
lesson: >
  The returning board needs longer to store what it missed than initLimit allows, which is 5 s in
  the lab. Starting over would never succeed, so the leader waits for as long as the board makes
  progress. The other two boards keep serving.

boards: 3
steps:
  - wait 1s
  - limit the card of a follower to 2MB/s
  - limit the link of that board to 100Mbit/s
  - kill that board
  - grow the tree to 30MB
  - repair the last fault
  - wait for all boards
must hold:
  - the usual promises
  - no election takes place

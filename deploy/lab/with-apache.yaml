title: One board runs Apache ZooKeeper (needs its server)
lesson: >
  Picket and Apache ZooKeeper speak the same protocol between servers. Each board is killed in
  turn, so that twice the majority is one Picket peer and Apache's server.

boards: 3
software:
  board 3: apache
clients: 3
steps:
  - wait 1s
  - for each board:
      - kill that board for 2s
      - wait for all boards
      - wait 1s
must hold:
  - the usual promises
  - writes go on during the fault

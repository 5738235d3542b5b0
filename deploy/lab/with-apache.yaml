title: One board runs Apache ZooKeeper (must be installed)
lesson: >
  Picket and Apache ZooKeeper use the same server-to-server protocol. Each board is killed in
  turn, so that the majority twice consists of one Picket server and the ZooKeeper server.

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

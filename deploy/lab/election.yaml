title: An election, vote by vote
lesson: >
  Board 1 has logged six writes, boards 2 and 3 five. Each first votes for itself: (1, 6), (2, 5),
  (3, 5). A board that hears a better vote adopts it and tells the others. Better is the newer
  history, and between equal histories the higher id. The report draws the peers' own messages.
boards: 3
workload: election
steps:
  - make board 1 the leader
  - put the leader one write ahead, and hold an election
  - wait 1s
must hold:
  - the newest history among the voters wins
  - a board changes its vote only for a better one
  - the last acknowledged write is not lost

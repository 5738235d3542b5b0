title: A quorum of two out of five
lesson: >
  Somebody has split the server lists: boards 1 and 3 know only each other, so two of five boards
  take themselves for a majority. Behind a cut they tell a client that /osgi is stored, while boards
  2, 4 and 5 write another history. When all five meet, only one history can stay. The scenario
  quorum-of-three makes the same cut with right lists.
boards: 5
workload: quorum
server lists:
  boards 1 and 3: boards 1 and 3
  boards 2, 4 and 5: boards 2, 4 and 5
steps:
  - wait 1s
  - cut boards 1 and 3 from the others
  - store /osgi through board 1
  - store /other through board 2, and go on writing
  - wait 2s
  - repair everything
  - let all boards meet with right lists
must hold:
  - all boards hold the same data
must break:
  - no stored znode is lost
  - only one side of the cut stores a znode

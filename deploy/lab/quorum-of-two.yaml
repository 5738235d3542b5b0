title: A quorum of two out of five
lesson: >
  The server lists are misconfigured: boards 1 and 3 list only each other, so two of five boards
  consider themselves a majority. During a partition they acknowledge /osgi, while boards 2, 4 and
  5 commit a different history. When all five are reunited, only one history can survive. The
  scenario quorum-of-three has the same partition with correct server lists.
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

title: A quorum of three out of five
lesson: >
  This is the same partition as in quorum-of-two, but every board lists all five servers. Boards 1
  and 3 are not a majority, so they never acknowledge /osgi. Boards 2, 4 and 5 are a majority and
  continue. Any two majorities share a board, so there is only one history, and no acknowledged
  write is lost.
boards: 5
workload: quorum
steps:
  - wait 1s
  - cut boards 1 and 3 from the others
  - store /osgi through board 1
  - store /other through board 2, and go on writing
  - wait 2s
  - repair everything
must hold:
  - no stored znode is lost
  - only one side of the cut stores a znode
  - all boards hold the same data
